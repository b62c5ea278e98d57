package io.kaiku.lab.sim.gossip;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * A parsed scenario file; {@code scenarios/steady.conf} documents each key. Everything that the
 * peers must agree on, such as the topology and the latencies, is a function of the file and the
 * seed. Honest peers are numbered from 0, publishers first, and the sybils follow.
 */
final class Scenario {
  static final String TOPIC = "events";

  /** The topic in which sybils build up their score. */
  static final String FARMING_TOPIC = "farm";

  /** The limit on the p99 latency in the gossipsub v1.1 evaluation report. */
  static final long DEADLINE_MS = 6_000;

  private static final long SETTLE_MS = 3_000;
  private static final long NEVER_MS = Integer.MAX_VALUE;

  final String name;
  final long seed;
  final GossipsubConfig router;
  final SybilAttack attack;
  final String protocol;
  final int honest;
  final int dials;
  final int dataCentres;
  final int publishers;
  final int messages;
  final boolean ordered;
  final long detectionMs;
  final long downtimeMs;
  final long connectMs;
  final long verifyMicros;
  final long partitionStartMs;
  final long partitionEndMs;
  final double loss;
  private final Config file;
  private final List<Long> sizes;
  private final List<Integer> megabits;
  private final long beginMs;
  private final double rate;
  private final long drainMs;
  private final long faultsFromMs;
  private final double churn;
  private final double outages;
  private final double slow;
  private final long localMicros;
  private final long minLatencyMicros;
  private final long maxLatencyMicros;
  private final PeerId[] ids;

  /** The RPC that opens a connection, by data centre. All peers share these instances. */
  private final List<Optional<Rpc>> hellos;

  /** The purpose of a random draw, which keeps draws for different purposes independent. */
  enum Purpose {
    MACHINE,
    DIAL,
    LATENCY,
    CHURN,
    SLOW,
    LURE,
    OUTAGE
  }

  Scenario(String name, Config file, long seed) {
    this.name = name;
    this.file = file;
    this.seed = seed;
    this.router = GossipsubSettings.parse(file.getConfig("gossipsub")).router();
    this.protocol = file.getString("protocol");
    this.honest = (int) number(file, "peers", 2, 10_000_000);
    this.dials = (int) number(file, "dials", 1, 500);
    this.dataCentres = (int) number(file, "data-centres", 0, 32);
    this.publishers = (int) Math.min(honest, number(file, "publishers", 1, 10_000_000));
    this.messages = (int) number(file, "messages", 1, 1_000_000);
    this.rate = number(file, "rate", 0.001, 1_000_000);
    this.loss = number(file, "loss", 0, 1);
    this.churn = number(file, "churn", 0, 1);
    this.outages = number(file, "outages", 0, 1);
    this.ordered = file.getBoolean("ordered");
    this.slow = number(file, "slow", 0, 1);
    this.sizes = file.getBytesList("sizes");
    this.megabits = file.getIntList("megabits");
    this.connectMs = ms(file, "connect");
    this.beginMs = ms(file, "begin");
    this.drainMs = ms(file, "drain");
    this.faultsFromMs = ms(file, "faults-from");
    this.detectionMs = ms(file, "detection");
    this.downtimeMs = ms(file, "downtime");
    this.partitionStartMs = ms(file, "partition.from");
    this.partitionEndMs = ms(file, "partition.until");
    this.verifyMicros = file.getDuration("verify", TimeUnit.MICROSECONDS);
    this.localMicros = 1_000 * ms(file, "latency.local");
    this.minLatencyMicros = 1_000 * ms(file, "latency.min");
    this.maxLatencyMicros = 1_000 * ms(file, "latency.max");
    this.attack = SybilAttack.of(file.getConfig("attack"), honest);
    require(
        Gossipsub.PROTOCOLS.contains(protocol), "protocol must be one of " + Gossipsub.PROTOCOLS);
    require(
        localMicros > 0 && localMicros <= minLatencyMicros && minLatencyMicros <= maxLatencyMicros,
        "latency must satisfy 1ms <= local <= min <= max");
    require(
        !sizes.isEmpty()
            && sizes.stream()
                .allMatch(
                    size -> size >= Integer.BYTES && size <= router.topicDefaults().maxDataBytes()),
        "sizes must be from 4 to gossipsub.topic.max-data-bytes");
    require(megabits.stream().allMatch(speed -> speed > 0), "megabits must be positive");
    require(
        1_000 * detectionMs >= minLatencyMicros || churn + outages == 0,
        "detection must be at least latency.min");
    require(detectionMs < downtimeMs, "detection must be shorter than downtime");
    require(
        !ordered || protocol.equals(Gossipsub.PROTOCOLS.getFirst()),
        "event streams need the protocol " + Gossipsub.PROTOCOLS.getFirst());
    require(
        !ordered || router.topicDefaults().publishesBatches(),
        "gossipsub.topic does not allow event streams; set ordered = false");
    require(
        !ordered || attack.sybils() == 0,
        "the sybils do not attack event streams; set ordered = false or attack.sybils = 0");
    this.ids = new PeerId[honest + attack.sybils()];
    this.hellos =
        IntStream.range(0, Math.max(1, dataCentres))
            .mapToObj(peer -> Gossipsub.hello(protocol, dataCentre(peer)))
            .toList();
  }

  /** Returns this scenario with another number of honest peers. */
  Scenario withPeers(int peers) {
    return new Scenario(name, file.withValue("peers", ConfigValueFactory.fromAnyRef(peers)), seed);
  }

  int peers() {
    return ids.length;
  }

  /**
   * Returns a peer's ID, which is created on first use, so that a scenario takes little memory
   * before it runs. Threads that race create equal IDs.
   */
  PeerId id(int peer) {
    PeerId id = ids[peer];
    if (id == null) {
      id = SimPeer.numbered(peer);
      ids[peer] = id;
    }
    return id;
  }

  /** Returns the RPC with which a peer opens a connection, if its protocol has one. */
  Optional<Rpc> hello(int peer) {
    return hellos.get(peer % hellos.size());
  }

  static int numberOf(Bytes id) {
    return id.beInt(id.size() - Integer.BYTES);
  }

  /**
   * Returns a peer's address. Each peer has its own subnet while enough are available, unless
   * sybils share addresses.
   */
  Multiaddr address(int peer) {
    int host = peer < honest || attack.addresses() == 0 ? peer : honest + peer % attack.addresses();
    byte[] ip = {
      (byte) (11 + (host >> 16) % 80),
      (byte) (host >> 8),
      (byte) host,
      (byte) (1 + (host >> 16) / 80)
    };
    try {
      return Multiaddr.of(InetAddress.getByAddress(ip), Protocol.TCP, 4001);
    } catch (UnknownHostException e) {
      throw new IllegalStateException("four bytes are not an IP address", e);
    }
  }

  String dataCentre(int peer) {
    return dataCentres == 0 ? "" : "dc" + peer % dataCentres;
  }

  /**
   * Returns the peers that a peer dials. With data centres, that is one in each remote data centre
   * and the rest in its own.
   */
  IntStream contacts(int peer) {
    if (peer >= honest) {
      return IntStream.range(0, attack.dials())
          .map(i -> draw(Purpose.DIAL, peer, i, attack.victims()));
    }
    return IntStream.range(0, dials)
        .map(
            i -> {
              int other = draw(Purpose.DIAL, peer, i, honest);
              return dataCentres == 0
                  ? other
                  : other - other % dataCentres + (peer + (i < dataCentres ? i : 0)) % dataCentres;
            })
        .filter(other -> other < honest);
  }

  /** Returns the sybils that an honest peer is tricked into dialing. */
  IntStream lures(int peer) {
    return IntStream.range(0, peer < attack.victims() && attack.sybils() > 0 ? attack.lures() : 0)
        .map(i -> honest + draw(Purpose.LURE, peer, i, attack.sybils()));
  }

  long latencyMicros(int from, int to) {
    int one = dataCentres == 0 ? from : from % dataCentres;
    int other = dataCentres == 0 ? to : to % dataCentres;
    long oneWay =
        one == other
            ? localMicros
            : minLatencyMicros
                + draw(
                    Purpose.LATENCY,
                    Math.min(one, other),
                    Math.max(one, other),
                    (int) (maxLatencyMicros - minLatencyMicros + 1));
    return oneWay + (isSlow(to) ? 1_500_000 : 0);
  }

  long windowMicros() {
    return dataCentres == 0 ? minLatencyMicros : localMicros;
  }

  /** Returns a peer's uplink bandwidth in Mbit/s, or 0 if it is unlimited. */
  int megabits(int peer) {
    return megabits.isEmpty() ? 0 : megabits.get(peer % megabits.size());
  }

  boolean isSlow(PeerId peer) {
    return slow > 0 && isSlow(numberOf(peer.bytes()));
  }

  private boolean isSlow(int peer) {
    return slow > 0
        && peer >= publishers
        && draw(Purpose.SLOW, peer, 0, 1_000_000) < slow * 1_000_000;
  }

  int size(int message) {
    return sizes.get(message % sizes.size()).intValue();
  }

  long publishedMicros(int message) {
    return 1_000 * beginMs + (long) (message * 1e6 / rate);
  }

  long endMs() {
    return publishedMicros(messages) / 1_000 + (outages > 0 ? downtimeMs : 0) + drainMs;
  }

  /** Returns the time of a peer's crash or outage, which may be after the end of the scenario. */
  long faultTimeMs(int peer) {
    if (churn + outages == 0 || peer < publishers) {
      return NEVER_MS;
    }
    long atMs = faultsFromMs + draw(Purpose.CHURN, peer, 0, (int) (60_000 / (churn + outages)));
    return hasOutage(peer) && 1_000 * atMs > publishedMicros(messages - 1) ? NEVER_MS : atMs;
  }

  /** Returns whether a peer's fault is an outage instead of a crash. */
  boolean hasOutage(int peer) {
    return draw(Purpose.OUTAGE, peer, 0, 1_000_000) * (churn + outages) < outages * 1_000_000;
  }

  boolean isPartitioned(int one, int other, long atMs) {
    return atMs >= partitionStartMs && atMs < partitionEndMs && (one + other) % 2 != 0;
  }

  /**
   * Returns whether a peer is expected to receive a message: it must be up, and not partitioned
   * from the publisher, for long enough around the publish.
   */
  boolean isExpected(int peer, int message) {
    long atMs = publishedMicros(message) / 1_000;
    long faultMs = faultTimeMs(peer);
    int publisher = message % publishers;
    boolean partitioned =
        isPartitioned(peer, publisher, partitionStartMs)
            && overlaps(atMs, partitionStartMs, partitionEndMs);
    return peer < honest
        && peer != publisher
        && !partitioned
        && !overlaps(atMs, faultMs, faultMs + downtimeMs);
  }

  /**
   * Returns a hash of the scenario and the seed, to detect processes that were started with
   * different arguments.
   */
  int fingerprint() {
    return Objects.hash(seed, file.root().render(ConfigRenderOptions.concise()));
  }

  /**
   * Returns a pseudo-random number below the bound that depends only on the seed and the arguments.
   */
  @SuppressWarnings("EnumOrdinal")
  int draw(Purpose purpose, int one, int other, int bound) {
    return (int)
        Long.remainderUnsigned(
            mix(mix(mix(seed) + purpose.ordinal()) + ((long) one << 32 | other)), bound);
  }

  private static long mix(long value) {
    return new SplittableRandom(value).nextLong();
  }

  private static boolean overlaps(long publishedMs, long fromMs, long untilMs) {
    return publishedMs + DEADLINE_MS > fromMs && publishedMs < untilMs + SETTLE_MS;
  }

  static long ms(Config file, String key) {
    long ms = file.getDuration(key).toMillis();
    require(ms >= 0, key + " must not be negative");
    return ms;
  }

  static double number(Config file, String key, double min, int max) {
    double value = file.getDouble(key);
    require(
        value >= min && value <= max,
        key
            + " must be from "
            + BigDecimal.valueOf(min).stripTrailingZeros().toPlainString()
            + " to "
            + max
            + ", not "
            + file.getString(key));
    return value;
  }

  static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
