package io.kaiku.node.metrics;

import io.kaiku.kernel.error.ErrorCode;

/**
 * The names of a peer's metrics. {@link #EVENTS} is one counter whose tag {@code event} has the
 * following values, in addition to those that protocol modules define.
 *
 * <table>
 * <caption>Values of the tag {@code event}</caption>
 * <tr><td>{@code in.*}, {@code out.*}</td><td>the inputs and effects of state machines; see {@link StateMachineMetrics}</td></tr>
 * <tr><td>{@code message.of_departed_peer}</td><td>a message was dropped because its sender was already down</td></tr>
 * <tr><td>{@code link.opened}, {@code link.broken}, {@code link.open_failed}, {@code link.given_up}</td>
 *     <td>the outbound substream to a peer opened, broke, failed to open, or failed so often that the peer counts as down</td></tr>
 * <tr><td>{@code link.lost.overflow}, {@code .expired}, {@code .cancelled}, {@code .disconnected}</td>
 *     <td>a message was dropped from a peer's send queue</td></tr>
 * <tr><td>{@code link.malformed}, {@code malformed}</td><td>a peer sent a malformed message</td></tr>
 * <tr><td>{@code link.inbound_replaced}</td><td>a peer's new substream replaced its previous one</td></tr>
 * <tr><td>{@code link.duplicate_key}</td><td>two processes were seen using the same PeerId</td></tr>
 * <tr><td>{@code link.inbound_budget}</td><td>a substream was reset because the protocol's inbound buffers were full</td></tr>
 * <tr><td>{@code requests.sent}, {@code requests.sent_bytes}</td><td>the requests and responses that a protocol has sent, and their size</td></tr>
 * <tr><td>{@code requests.refused}</td><td>an inbound request was reset because the quota was reached</td></tr>
 * <tr><td>{@code requests.failed}</td><td>an inbound request was incomplete or malformed</td></tr>
 * <tr><td>{@code identify.unanswered}</td><td>an outbound identify request failed or was rejected</td></tr>
 * <tr><td>{@code inbound.parked}</td><td>a substream was queued while its protocol restarted</td></tr>
 * <tr><td>{@code inbound.not_handled}, {@code inbound.handler_threw}</td><td>a substream was reset because it had no handler, or its handler threw</td></tr>
 * <tr><td>{@code gate.refused.*}, {@code connection.refused.*}</td>
 *     <td>a connection was rejected before or after its handshake, by the setting that rejected it</td></tr>
 * <tr><td>{@code gate.gave_way}</td><td>a handshake was aborted to make room for a newer one</td></tr>
 * <tr><td>{@code connection.opened.*}, {@code connection.closed.*}, {@code connection.pruned}</td>
 *     <td>connections opened by direction, closed by error code, and closed because there were too many</td></tr>
 * <tr><td>{@code substream.unknown_protocol}, {@code substream.refused.*}</td>
 *     <td>a peer proposed an unsupported protocol; a substream exceeded a limit, by its setting</td></tr>
 * <tr><td>{@code dial.failed.*}, {@code dial.wrong_peer}</td><td>failed dials by kind; an address led to another peer than expected</td></tr>
 * <tr><td>{@code disconnect.*}</td><td>a protocol disconnected a peer, by error code</td></tr>
 * <tr><td>{@code punch.direct}, {@code .failed}, {@code .hopeless}, {@code .throttled}</td><td>hole punches by outcome</td></tr>
 * <tr><td>{@code link.moved}, {@code link.resumed}</td><td>the message stream to a peer continued without loss on a direct connection, or on a new one</td></tr>
 * <tr><td>{@code observed.*}</td><td>observed addresses that remote peers reported, by validation result</td></tr>
 * <tr><td>{@code stun.responses}, {@code stun.dropped.*}</td><td>the STUN service responded to a packet, or dropped it, by reason</td></tr>
 * <tr><td>{@code peer.not_identified}</td><td>a peer did not complete identify in time, so its protocols were probed</td></tr>
 * <tr><td>{@code access.denied}, {@code access.audited}</td><td>the policy denied something, or would have outside audit mode</td></tr>
 * <tr><td>{@code policy.refused}, {@code credential.refused}</td><td>a neighbour passed on a policy or a credential that this peer does not accept</td></tr>
 * <tr><td>{@code child.replaced}</td><td>an actor stopped unexpectedly and was replaced</td></tr>
 * </table>
 */
public final class MetricNames {
  /** The value of a tag that stands for any other topic, subscription or method. */
  public static final String OTHER = "_other";

  /** Counter of named events; tags {@code peer}, {@code module}, {@code event}. */
  public static final String EVENTS = "kaiku.events";

  /**
   * Counter of the errors of remote peers in handshakes, the muxer and protocol negotiation; tag
   * {@code event}.
   */
  public static final String INCIDENTS = "kaiku.transport.incidents";

  /** Gauge of open connections; tag {@code peer}. */
  public static final String CONNECTIONS = "kaiku.connections";

  /** Gauge of {@code kaiku.swarm.connections.high}, above which connections are pruned. */
  public static final String CONNECTIONS_MAX = "kaiku.connections.max";

  /** Gauge of connected peers; tag {@code peer}. */
  public static final String PEERS = "kaiku.peers.connected";

  /**
   * Gauge of the bytes that connections buffer: unread data, the growth of receive windows, and
   * unsent data; tag {@code transports}, which numbers the sets of event loops in the process.
   */
  public static final String MEMORY_HELD = "kaiku.memory.held";

  /**
   * Gauge of the maximum number of bytes that connections may buffer, {@code
   * kaiku.netty.substreams.max-buffered-bytes}; tag {@code transports}, as for {@link
   * #MEMORY_HELD}.
   */
  public static final String MEMORY_MAX = "kaiku.memory.max";

  /**
   * Gauge of the usage of each connection and substream limit, in the scope that uses it most; tags
   * {@code peer} and {@code limit}, which is the setting's key below {@code kaiku.swarm.limits},
   * such as {@code peer.connections}.
   */
  public static final String LIMITS_HELD = "kaiku.limits.held";

  /**
   * Gauge of the maximum that each connection and substream limit allows; tags {@code peer} and
   * {@code limit}, as for {@link #LIMITS_HELD}.
   */
  public static final String LIMITS_MAX = "kaiku.limits.max";

  /** Counter of bytes on the wire, handshakes included; tags {@code peer}, {@code direction}. */
  public static final String TRAFFIC = "kaiku.traffic";

  /** Gauge of open substreams; tag {@code peer}. */
  public static final String SUBSTREAMS = "kaiku.substreams";

  /** Gauge of the bytes in the send queues of a module; tags {@code peer, module}. */
  public static final String QUEUED = "kaiku.queued";

  /** Histogram of the duration of successful handshakes; tag {@code direction}. */
  public static final String HANDSHAKE = "kaiku.handshake";

  /**
   * Histogram of the duration of dials, each covering all addresses of a peer; tag {@code outcome}.
   */
  public static final String DIAL = "kaiku.dial";

  /** Gauge of the data centres to which there is a connection; tag {@code peer}. */
  public static final String DATA_CENTRES = "kaiku.data.centres";

  /** Gauge of the data centres whose running peers cannot be dialed; tag {@code peer}. */
  public static final String DATA_CENTRES_UNREACHABLE = "kaiku.data.centres.unreachable";

  /**
   * Gauge of a border node's links to other border nodes; tags {@code peer, remote_data_centre} and
   * {@code state}, which is {@code up} or {@code down}.
   */
  public static final String BORDER_LINKS = "kaiku.border.links";

  /** Gauge of the circuits that a border node is forwarding; tag {@code peer}. */
  public static final String BORDER_CIRCUITS = "kaiku.border.circuits";

  /** Gauge of the shortest round trip to a data centre; tags {@code peer, remote_data_centre}. */
  public static final String ROUND_TRIP = "kaiku.round.trip";

  /**
   * Counter of bytes on the wire to and from a data centre, handshakes included; tags {@code peer,
   * direction, remote_data_centre}.
   */
  public static final String DATA_CENTRE_TRAFFIC = "kaiku.data.centre.traffic";

  /**
   * Counter of the bytes that topics send to another data centre, {@code before} and {@code after}
   * compression; tags {@code peer, module, stage, remote_data_centre}.
   */
  public static final String COMPRESSION = "kaiku.compression";

  /**
   * Counter of events {@code published} by this peer, {@code delivered} to its subscribers and
   * {@code missed} by them; tags {@code peer, topic, event}.
   */
  public static final String TOPIC_EVENTS = "kaiku.topic.events";

  /**
   * Counter of the gaps and repairs of event streams; tags {@code peer, topic, event}. The values
   * of {@code event} are listed in the manual's page on monitoring.
   */
  public static final String ORDERING_EVENTS = "kaiku.ordering.events";

  /**
   * Gauge of the state of event streams; tags {@code peer} and {@code what}, which is {@code
   * streams}, {@code streams_behind} or {@code cache_bytes}.
   */
  public static final String ORDERING_USAGE = "kaiku.ordering.usage";

  /**
   * Histogram of the durations of publishes, handlers and calls; tags {@code peer, operation,
   * destination} and {@code name}, which is the subscription, the queue group or the method.
   */
  public static final String OPERATION = "kaiku.operation";

  /** Counter of those operations, with the same tags. At high rates, not all are timed. */
  public static final String OPERATIONS = "kaiku.operations";

  /** Counter of the failures among those operations, with the same tags. */
  public static final String OPERATION_ERRORS = "kaiku.operation.errors";

  /** Gauge of events that are buffered for local subscribers; tags {@code peer, topic}. */
  public static final String TOPIC_WAITING = "kaiku.topic.waiting";

  /** Gauge of connected peers that subscribe to a topic; tags {@code peer, topic}. */
  public static final String TOPIC_PEERS = "kaiku.topic.peers";

  /**
   * Gauge of the peers in a topic's mesh, with which full messages are exchanged; tags {@code peer,
   * topic}.
   */
  public static final String TOPIC_MESH = "kaiku.topic.mesh";

  /** Gauge of the servers in the DHT's routing table; tag {@code peer}. */
  public static final String DHT_SERVERS = "kaiku.dht.servers";

  /**
   * Gauge of a peer's NAT traversal state; tags {@code peer} and {@code what}. The values of {@code
   * what} are {@code addresses_reached} and {@code addresses_unreached} (the results of AutoNAT),
   * {@code relays_held} (relays on which this peer has a reservation), {@code peers_relayed} (peers
   * that are connected only through a relay), and {@code reservations} and {@code circuits} (the
   * load of this peer's own relay service).
   */
  public static final String REACH = "kaiku.reach";

  /**
   * Gauge that is 1 for the current state of a standby in a role, and otherwise 0; tags {@code
   * peer}, {@code role} and {@code state}.
   */
  public static final String STANDBY = "kaiku.standby";

  /**
   * Gauge of what this peer owns and sees; tags {@code peer}, {@code name} and {@code what}, which
   * is {@code terms}, {@code entities}, {@code timers}, {@code reachable} or {@code unreachable}.
   */
  public static final String CLUSTER = "kaiku.cluster";

  /**
   * Histogram of the time from when a timer is due until its handler starts; tags {@code peer,
   * name}.
   */
  public static final String TIMER_DELAY = "kaiku.timer.delay";

  /** Histogram of the duration of DHT lookups, including those that refresh the routing table. */
  public static final String DHT_LOOKUP = "kaiku.dht.lookup";

  /**
   * Gauge of shared records; tags {@code peer} and {@code what}, which is {@code entries}, {@code
   * max_entries} or {@code records} for a server's store, or {@code renewed_slots} for a writer.
   */
  public static final String RECORDS = "kaiku.records";

  /**
   * Counter of this peer's durable publishes; tags {@code peer, topic} and {@code result}, which is
   * {@code stored}, {@code not_stored} or {@code unknown}.
   */
  public static final String DURABLE_PUBLISHED = "kaiku.durable.published";

  /**
   * Counter of the events that a keeper has acknowledged to publishers; tags {@code peer, topic}.
   */
  public static final String KEEPER_ACKNOWLEDGED = "kaiku.keeper.acknowledged";

  /** Gauge of the events that a keeper holds; tags {@code peer, topic}. */
  public static final String KEEPER_EVENTS = "kaiku.keeper.events";

  /** Gauge of the bytes that a keeper holds; tags {@code peer, topic}. */
  public static final String KEEPER_SIZE = "kaiku.keeper.size";

  /** Gauge of the age of a keeper's oldest event, or 0; tags {@code peer, topic}. */
  public static final String KEEPER_OLDEST_AGE = "kaiku.keeper.oldest.age";

  /** Gauge of the age at which a keeper deletes events; tags {@code peer, topic}. */
  public static final String KEEPER_RETENTION = "kaiku.keeper.retention";

  /** Gauge that is 1 if a keeper deletes no event that is needed; tags {@code peer, topic}. */
  public static final String KEEPER_KEEPS_NEEDED = "kaiku.keeper.keeps.needed";

  /**
   * Gauge of the age of the oldest event that a subscription, its dead letters or a site keeps from
   * being deleted; tags {@code peer, topic, kind, holder}.
   */
  public static final String KEEPER_HELD_BACK = "kaiku.keeper.held.back";

  /** Gauge of the acknowledged events that a keeper lacks; tags {@code peer, topic}. */
  public static final String KEEPER_BEHIND = "kaiku.keeper.behind";

  /** Gauge of the acknowledged events that no keeper is known to have; tags {@code peer, topic}. */
  public static final String KEEPER_UNAVAILABLE = "kaiku.keeper.unavailable";

  /**
   * Gauge of a keeper's events that are not known to have enough copies; tags {@code peer, topic}.
   */
  public static final String KEEPER_UNDER_REPLICATED = "kaiku.keeper.under.replicated";

  /**
   * Gauge of the events of a keeper's site that another site of a replicated topic has not
   * confirmed; tags {@code peer, topic, site}. Only the leader's is above zero.
   */
  public static final String SITE_LAG = "kaiku.site.lag";

  /** Gauge of the age of the oldest of those events; tags {@code peer, topic, site}. */
  public static final String SITE_OLDEST_AGE = "kaiku.site.oldest.age";

  /**
   * Gauge that is 1 if a leader cannot import from another site, or their definitions of the topic
   * differ; tags {@code peer, topic, site}.
   */
  public static final String SITE_PROBLEM = "kaiku.site.problem";

  /** Gauge that is 1 if a keeper has recently heard from all others; tags {@code peer, topic}. */
  public static final String KEEPER_UP_TO_DATE = "kaiku.keeper.up.to.date";

  /**
   * Gauge that is 1 while a keeper refuses new events; tags {@code peer, topic} and {@code reason},
   * which is {@code store_failed}, {@code disk_full}, {@code size_limit}, {@code unconverted},
   * {@code clock_behind} or {@code retired}.
   */
  public static final String KEEPER_REFUSING = "kaiku.keeper.refusing";

  /** Gauge of how much of a topic's limit is used; tags {@code peer, topic, limit}. */
  public static final String KEEPER_LIMIT_USED = "kaiku.keeper.limit.used";

  /** Gauge of the size of a topic's limit; tags {@code peer, topic, limit}. */
  public static final String KEEPER_LIMIT_MAX = "kaiku.keeper.limit.max";

  /**
   * Gauge of how far a keeper's clock is ahead of the time by which it expires events; tags {@code
   * peer, topic}.
   */
  public static final String KEEPER_CLOCK_LEAD = "kaiku.keeper.clock.lead";

  /**
   * Counter of the events that a keeper has acknowledged as duplicates; tags {@code peer, topic}.
   */
  public static final String KEEPER_DUPLICATES = "kaiku.keeper.duplicates";

  /**
   * Gauge of how often a keeper has reported missing acknowledged events since its start; tag
   * {@code peer}.
   */
  public static final String KEEPER_LOSSES = "kaiku.keeper.losses";

  /** Gauge that is 1 while a keeper cannot serve its ordered topics; tag {@code peer}. */
  public static final String KEEPER_HALTED = "kaiku.keeper.halted";

  /** Gauge that is 1 if a keeper knows a leader of its group, or is alone; tag {@code peer}. */
  public static final String KEEPER_GROUP_HAS_LEADER = "kaiku.keeper.group.has.leader";

  /** Gauge that is 1 if a keeper leads its group, or is alone; tag {@code peer}. */
  public static final String KEEPER_GROUP_IS_LEADER = "kaiku.keeper.group.is.leader";

  /**
   * Gauge of the term of the last known leader, which rises with each change of the leader; tag
   * {@code peer}.
   */
  public static final String KEEPER_GROUP_TERM = "kaiku.keeper.group.term";

  /** Gauge of the voting members of a keeper group; tag {@code peer}. */
  public static final String KEEPER_GROUP_MEMBERS = "kaiku.keeper.group.members";

  /** Gauge of the working members that a keeper hears, including itself; tag {@code peer}. */
  public static final String KEEPER_GROUP_PRESENT = "kaiku.keeper.group.present";

  /** Gauge of the keepers that a group should have; tag {@code peer}. */
  public static final String KEEPER_GROUP_PLANNED = "kaiku.keeper.group.planned";

  /**
   * Gauge of the log entries that another member has applied, and this keeper has not; tag {@code
   * peer}.
   */
  public static final String KEEPER_GROUP_LAG = "kaiku.keeper.group.lag";

  /**
   * Gauge of the topics of which a member has yet to copy events or subscriptions; tag {@code
   * peer}.
   */
  public static final String KEEPER_GROUP_LAGGING_TOPICS = "kaiku.keeper.group.lagging.topics";

  /** Histogram of the duration of the syncs with which keepers acknowledge events. */
  public static final String KEEPER_SYNC = "kaiku.keeper.sync";

  /**
   * Gauge of the events from a subscription's oldest unhandled one onwards; tags {@code peer,
   * topic, subscription}.
   */
  public static final String SUBSCRIPTION_LAG = "kaiku.subscription.lag";

  /**
   * Gauge of the age of a subscription's oldest unhandled event, or 0; tags {@code peer, topic,
   * subscription}.
   */
  public static final String SUBSCRIPTION_OLDEST_AGE = "kaiku.subscription.oldest.age";

  /** Gauge of the running consumers of a subscription; tags {@code peer, topic, subscription}. */
  public static final String SUBSCRIPTION_CONSUMERS = "kaiku.subscription.consumers";

  /**
   * Gauge of a subscription's failing events, for which their keys wait; tags {@code peer, topic,
   * subscription}.
   */
  public static final String SUBSCRIPTION_BLOCKED = "kaiku.subscription.blocked";

  /** Gauge that is 1 while a subscription is stalled; tags {@code peer, topic, subscription}. */
  public static final String SUBSCRIPTION_STALLED = "kaiku.subscription.stalled";

  /**
   * Gauge of the time until the peer's certificate or its CA expires; tags {@code peer} and {@code
   * certificate}, which is {@code service} or {@code ca}.
   */
  public static final String CERTIFICATE_REMAINING = "kaiku.certificate.remaining";

  /** Gauge of the whole validity period of those certificates, with the same tags. */
  public static final String CERTIFICATE_LIFETIME = "kaiku.certificate.lifetime";

  /**
   * Gauge of the version of the policy in effect, which is its time of signing in milliseconds, or
   * 0 without one; tag {@code peer}.
   */
  public static final String POLICY_VERSION = "kaiku.policy.version";

  /** Gauge that is 1 while that policy admits peers without a certificate. */
  public static final String POLICY_ADMITS_ANYONE = "kaiku.policy.admits.anyone";

  /**
   * Gauge of the time until the certificate that has signed that policy expires, or 0 if it has
   * expired or is not trusted; tag {@code peer}.
   */
  public static final String POLICY_SIGNER_REMAINING = "kaiku.policy.signer.remaining";

  private static final long FIRST_SPEC_CODE = 0x1000;
  private static final long LAST_SPEC_CODE = 0x1008;

  private MetricNames() {}

  /**
   * Returns the name of an error code of the libp2p specification, or {@code OTHER} for any other
   * code. A remote peer can choose among four billion codes, so they must not become tag values.
   */
  public static String errorCodeTag(ErrorCode code) {
    boolean known =
        code.value() == 0 || (code.value() >= FIRST_SPEC_CODE && code.value() <= LAST_SPEC_CODE);
    return known ? code.name() : "OTHER";
  }
}
