package io.kaiku.node.metrics;

import io.kaiku.kernel.error.ErrorCode;

/**
 * Every metric of a peer. {@link #EVENTS} is one counter with the tag {@code event}; its values are
 * listed here so that a dashboard can be written without reading the code.
 *
 * <table>
 * <caption>Values of the tag {@code event}</caption>
 * <tr><td>{@code in.*}, {@code out.*}</td><td>what machines took in and gave out, by {@link MachineMetrics}</td></tr>
 * <tr><td>{@code message.of_departed_peer}</td><td>dropped: its sender was gone when its turn came</td></tr>
 * <tr><td>{@code link.opened}, {@code link.broken}, {@code link.open_failed}, {@code link.given_up}</td>
 *     <td>the outbound substream of a protocol to a peer</td></tr>
 * <tr><td>{@code link.lost.overflow}, {@code .expired}, {@code .cancelled}, {@code .disconnected}</td>
 *     <td>messages that were queued for a peer and never written</td></tr>
 * <tr><td>{@code link.malformed}, {@code malformed}</td><td>what a peer sent could not be decoded</td></tr>
 * <tr><td>{@code link.inbound_replaced}</td><td>a peer opened a second substream, which took the place of its first</td></tr>
 * <tr><td>{@code link.duplicate_key}</td><td>two processes were seen using the same PeerId</td></tr>
 * <tr><td>{@code link.inbound_budget}</td><td>reset: all peers together held as many bytes as the protocol may hold</td></tr>
 * <tr><td>{@code requests.refused}</td><td>reset: as many questions as allowed were being answered</td></tr>
 * <tr><td>{@code requests.failed}</td><td>a question of a peer that broke off, or cannot be read</td></tr>
 * <tr><td>{@code identify.unanswered}</td><td>a query of ours that failed or was refused</td></tr>
 * <tr><td>{@code inbound.parked}</td><td>a substream waits for its protocol to be restarted</td></tr>
 * <tr><td>{@code inbound.not_handled}, {@code inbound.handler_threw}</td><td>reset: nobody, or a bug, took it</td></tr>
 * <tr><td>{@code gate.refused.*}, {@code connection.refused.*}</td>
 *     <td>raw and upgraded connections that were refused, by the configuration key of the limit</td></tr>
 * <tr><td>{@code connection.opened.*}, {@code connection.closed.*}, {@code connection.pruned}</td>
 *     <td>connections by direction, by error code, and closed because there were too many</td></tr>
 * <tr><td>{@code substream.unknown_protocol}, {@code substream.refused.*}</td>
 *     <td>inbound substreams: answered {@code na}, or reset, by the configuration key of the limit</td></tr>
 * <tr><td>{@code dial.failed.*}, {@code dial.wrong_peer}</td><td>dials by kind of failure</td></tr>
 * <tr><td>{@code disconnect.*}</td><td>peers that a protocol gave up, by error code</td></tr>
 * <tr><td>{@code punch.direct}, {@code .failed}, {@code .hopeless}, {@code .throttled}</td><td>attempts at hole punching</td></tr>
 * <tr><td>{@code link.moved}, {@code link.resumed}</td><td>went on over a direct connection, or a new one, without loss</td></tr>
 * <tr><td>{@code observed.*}</td><td>claims as whom others see us, by verdict</td></tr>
 * <tr><td>{@code peer.not_identified}</td><td>a peer did not tell its protocols in time and was asked for ours</td></tr>
 * <tr><td>{@code child.replaced}</td><td>an actor of the tree was stopped by somebody else and replaced</td></tr>
 * </table>
 */
public final class MetricNames {

  /** Counter of named events; tags {@code peer}, {@code module}, {@code event}. */
  public static final String EVENTS = "kaiku.events";

  /**
   * Counter of what remote peers did wrong below identity: handshakes, muxer, negotiation; tag
   * {@code event}.
   */
  public static final String INCIDENTS = "kaiku.transport.incidents";

  /** Gauge of open connections; tag {@code peer}. */
  public static final String CONNECTIONS = "kaiku.connections";

  /** Gauge of {@code kaiku.swarm.connections.high}, with more than which some are closed. */
  public static final String CONNECTIONS_MAX = "kaiku.connections.max";

  /** Gauge of connected peers; tag {@code peer}. */
  public static final String PEERS = "kaiku.peers.connected";

  /**
   * Gauge of the bytes that connections hold: what nobody has read, or may arrive because windows
   * have grown, and what other sides have not taken; tag {@code transports}, a number for each set
   * of event loops in the process.
   */
  public static final String MEMORY_HELD = "kaiku.memory.held";

  /** Gauge of the most that they may hold, {@code kaiku.netty.substreams.max-held}; same tag. */
  public static final String MEMORY_MAX = "kaiku.memory.max";

  /**
   * Gauge of what is held of each limit of connections and substreams, by the scope of its kind
   * that holds most; tags {@code peer}, {@code limit}: the end of its key below {@code
   * kaiku.swarm.limits}, such as {@code peer.connections}.
   */
  public static final String LIMITS_HELD = "kaiku.limits.held";

  /** Gauge of what these limits are; same tags. */
  public static final String LIMITS_MAX = "kaiku.limits.max";

  /** Counter of bytes on the wire, handshakes included; tags {@code peer}, {@code direction}. */
  public static final String TRAFFIC = "kaiku.traffic";

  /** Gauge of open substreams; tag {@code peer}. */
  public static final String SUBSTREAMS = "kaiku.substreams";

  /** Gauge of the bytes that wait to be written to slow peers; tags {@code peer, module}. */
  public static final String QUEUED = "kaiku.queued";

  /** How long handshakes took that succeeded; tag {@code direction}. */
  public static final String HANDSHAKE = "kaiku.handshake";

  /** How long dials took, all addresses of a peer together; tag {@code outcome}. */
  public static final String DIAL = "kaiku.dial";

  /** Gauge of the data centres to which there is a connection; tag {@code peer}. */
  public static final String DATA_CENTRES = "kaiku.data.centres";

  /** Gauge of the shortest round trip to a data centre; tags {@code peer, remote_data_centre}. */
  public static final String ROUND_TRIP = "kaiku.round.trip";

  /**
   * Counter of bytes on the wire to and from a data centre, handshakes included; tags {@code peer,
   * direction, remote_data_centre}.
   */
  public static final String DATA_CENTRE_TRAFFIC = "kaiku.data.centre.traffic";

  /**
   * Counter of events {@code published} by us, {@code delivered} to our subscribers and {@code
   * missed} by them; tags {@code peer, topic, event}.
   */
  public static final String TOPIC_EVENTS = "kaiku.topic.events";

  /** Gauge of events that wait for our subscribers; tags {@code peer, topic}. */
  public static final String TOPIC_WAITING = "kaiku.topic.waiting";

  /** Gauge of connected peers that take part in a topic; tags {@code peer, topic}. */
  public static final String TOPIC_PEERS = "kaiku.topic.peers";

  /** Gauge of those in our mesh, who get and send its messages in full; same tags. */
  public static final String TOPIC_MESH = "kaiku.topic.mesh";

  /** Gauge of the servers of the DHT that are known; tag {@code peer}. */
  public static final String DHT_SERVERS = "kaiku.dht.servers";

  /**
   * Gauge of how a peer is reached; tags {@code peer} and {@code what}: addresses_reached,
   * addresses_unreached, relays_held, peers_relayed, and as a relay reservations and circuits.
   */
  public static final String REACH = "kaiku.reach";

  /** How long lookups in the DHT took, our own and those that fill the table. */
  public static final String DHT_LOOKUP = "kaiku.dht.lookup";

  private static final long TABLE_FIRST = 0x1000;
  private static final long TABLE_LAST = 0x1008;

  private MetricNames() {}

  /**
   * The name of a code of the table, or one for all others: a remote peer may choose among four
   * thousand millions.
   */
  public static String errorCodeTag(ErrorCode code) {
    boolean known =
        code.value() == 0 || (code.value() >= TABLE_FIRST && code.value() <= TABLE_LAST);
    return known ? code.name() : "OTHER";
  }
}
