/** Examples that the manual quotes. They may import only API types. */
@NullMarked
package io.kaiku.telemetry.guide;

import org.jspecify.annotations.NullMarked;
