/**
 * Signed envelopes and peer records (libp2p specs: RFC 0002, RFC 0003).
 *
 * <p><b>API.</b> Later releases keep these types compatible.
 */
@NullMarked
package io.kaiku.kernel.record;

import org.jspecify.annotations.NullMarked;
