/**
 * Runs the owners and the lists of replicas of a peer.
 *
 * <p><b>Internal.</b> Any release may change or remove these types.
 */
@NullMarked
package io.kaiku.streams.internal.cluster;

import org.jspecify.annotations.NullMarked;
