/** Tests of the status codec and of trace sampling. */
@NullMarked
package io.kaiku.overlay;

import org.jspecify.annotations.NullMarked;
