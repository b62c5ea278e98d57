/**
 * Protocol negotiation with multistream-select 1.0.0 (libp2p specs: connections).
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.wire.multistream;

import org.jspecify.annotations.NullMarked;
