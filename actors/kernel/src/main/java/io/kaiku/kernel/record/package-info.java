/**
 * Signed envelopes and peer records (libp2p specs: RFC 0002, RFC 0003).
 *
 * <p><b>API.</b> What the manual shows of these types changes only with an upgrade step.
 */
@NullMarked
package io.kaiku.kernel.record;

import org.jspecify.annotations.NullMarked;
