/** Tests of the public API. */
@NullMarked
package io.kaiku.streams;

import org.jspecify.annotations.NullMarked;
