/**
 * Reads the text files and streams that users supply.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.text;

import org.jspecify.annotations.NullMarked;
