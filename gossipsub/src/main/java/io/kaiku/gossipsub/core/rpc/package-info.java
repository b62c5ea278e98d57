/**
 * What gossipsub peers say to one another: RPCs, messages, their bytes, identities and signatures.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.gossipsub.core.rpc;

import org.jspecify.annotations.NullMarked;
