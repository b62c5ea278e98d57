/** Examples that the manual quotes. They may import only API types. */
@NullMarked
package io.kaiku.records.guide;

import org.jspecify.annotations.NullMarked;
