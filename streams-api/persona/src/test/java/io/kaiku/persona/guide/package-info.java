/** Examples that the manual quotes. They may import only API types. */
@NullMarked
package io.kaiku.persona.guide;

import org.jspecify.annotations.NullMarked;
