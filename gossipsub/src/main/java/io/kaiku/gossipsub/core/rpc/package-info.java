/**
 * The gossipsub wire format: RPCs, messages, their encoding, ids and signatures.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.gossipsub.core.rpc;

import org.jspecify.annotations.NullMarked;
