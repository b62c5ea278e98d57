/** Tests of report aggregation. */
@NullMarked
package io.kaiku.overlay.core;

import org.jspecify.annotations.NullMarked;
