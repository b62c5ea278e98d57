/**
 * Immutable bytes, varints, length-delimited frames and text encodings.
 *
 * <p><b>Partly API:</b> {@code Bytes}, {@code MalformedException}, {@code Multibase}. All other
 * types are internal.
 */
@NullMarked
package io.kaiku.kernel.bytes;

import org.jspecify.annotations.NullMarked;
