/**
 * What users compile against: Peer, substreams, topics and EventBus.
 *
 * <p><b>Partly API:</b> {@code Dht}, {@code Identification}, {@code KaikuException}, {@code Keys},
 * {@code Located}, {@code Peer}, {@code PeerBuilder}, {@code PeerChange}, {@code PeerSubstream},
 * {@code PingResult}, {@code PingSummary}, {@code Reach}, {@code Registration}, {@code RemotePeer},
 * {@code Routing}. All other types are internal.
 */
@NullMarked
package io.kaiku.streams;

import org.jspecify.annotations.NullMarked;
