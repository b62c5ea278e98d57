/** Reads the text files and streams that users supply. */
@NullMarked
package io.kaiku.kernel.text;

import org.jspecify.annotations.NullMarked;
