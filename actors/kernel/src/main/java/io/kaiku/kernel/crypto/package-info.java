/**
 * The arithmetic and the encodings beneath keys and ciphers.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.crypto;

import org.jspecify.annotations.NullMarked;
