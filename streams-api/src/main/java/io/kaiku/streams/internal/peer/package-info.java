/**
 * The assembly, start and shutdown of a peer, behind the facade {@code Peer}.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.peer;

import org.jspecify.annotations.NullMarked;
