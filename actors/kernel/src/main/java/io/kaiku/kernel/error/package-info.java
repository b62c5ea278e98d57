/**
 * The libp2p error codes, and support for reporting configuration errors.
 *
 * <p><b>Partly API:</b> {@code ErrorCode}. All other types are internal.
 */
@NullMarked
package io.kaiku.kernel.error;

import org.jspecify.annotations.NullMarked;
