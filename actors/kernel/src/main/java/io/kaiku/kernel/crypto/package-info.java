/**
 * Cryptographic primitives and encodings that keys and ciphers are built on.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.kernel.crypto;

import org.jspecify.annotations.NullMarked;
