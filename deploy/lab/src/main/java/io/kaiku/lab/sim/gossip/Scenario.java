package io.kaiku.lab.sim.gossip;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigRenderOptions;
import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.math.BigDecimal;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * A scenario file, read; {@code scenarios/steady.conf} explains each key. All that peers must agree
 * on, such as who dials whom and how far they are, is a function of it and the seed. Honest peers
 * are numbered from 0, publishers first; sybils follow.
 */
final class Scenario {
  static final String TOPIC = "events";

  /** Where sybils earn merits. */
  static final String FARM = "farm";

  /** The criterion of the evaluation of gossipsub v1.1, for the 99th percentile. */
  static final long DEADLINE_MS = 6_000;

  /** How long a peer that has died is not missed, how long it is away, and takes to settle. */
  static final long UNNOTICED_MS = 5_000;

  static final long AWAY_MS = 10_000;
  private static final long SETTLE_MS = 3_000;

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
  final long connectMs;
  final long verifyMicros;
  final long partedMs;
  final long healedMs;
  final double loss;
  private final Config file;
  private final List<Long> sizes;
  private final List<Integer> megabits;
  private final long beginMs;
  private final double rate;
  private final double churn;
  private final double slow;
  private final long localMicros;
  private final long nearestMicros;
  private final long farthestMicros;
  private final PeerId[] ids;

  /** What is drawn by lot. */
  enum Lot {
    MACHINE,
    DIAL,
    WAY,
    CHURN,
    SLOW,
    LURE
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
    this.slow = number(file, "slow", 0, 1);
    this.sizes = file.getBytesList("sizes");
    this.megabits = file.getIntList("megabits");
    this.connectMs = ms(file, "connect");
    this.beginMs = ms(file, "begin");
    this.partedMs = ms(file, "partition.from");
    this.healedMs = ms(file, "partition.until");
    this.verifyMicros = file.getDuration("verify", TimeUnit.MICROSECONDS);
    this.localMicros = 1_000 * ms(file, "latency.local");
    this.nearestMicros = 1_000 * ms(file, "latency.min");
    this.farthestMicros = 1_000 * ms(file, "latency.max");
    this.attack = SybilAttack.of(file.getConfig("attack"), honest);
    require(Gossipsub.PROTOCOLS.contains(protocol), "protocol is one of " + Gossipsub.PROTOCOLS);
    require(
        localMicros > 0 && localMicros <= nearestMicros && nearestMicros <= farthestMicros,
        "latency needs 1ms <= local <= min <= max");
    require(
        !sizes.isEmpty()
            && sizes.stream()
                .allMatch(
                    size -> size >= Integer.BYTES && size <= router.topicDefaults().maxDataBytes()),
        "sizes are from 4 to gossipsub.topic.max-data-bytes");
    require(megabits.stream().allMatch(speed -> speed > 0), "megabits are positive");
    this.ids =
        IntStream.range(0, honest + attack.sybils())
            .mapToObj(SimPeer::numbered)
            .toArray(PeerId[]::new);
  }

  int peers() {
    return ids.length;
  }

  PeerId id(int peer) {
    return ids[peer];
  }

  static int numberOf(Bytes id) {
    return id.beInt(id.size() - Integer.BYTES);
  }

  /** Each in a network of its own, as far as there are enough, unless sybils share some. */
  Multiaddr address(int peer) {
    int host = peer < honest || attack.addresses() == 0 ? peer : honest + peer % attack.addresses();
    return Multiaddr.of(
        "/ip4/"
            + (11 + (host >> 16) % 80)
            + "."
            + (host >> 8 & 255)
            + "."
            + (host & 255)
            + "."
            + (1 + (host >> 16) / 80)
            + "/tcp/4001");
  }

  String dataCentre(int peer) {
    return dataCentres == 0 ? "" : "dc" + peer % dataCentres;
  }

  /** Whom a peer dials. With data centres: one in each other, the rest in its own. */
  IntStream contacts(int peer) {
    if (peer >= honest) {
      return IntStream.range(0, attack.dials()).map(i -> draw(Lot.DIAL, peer, i, attack.victims()));
    }
    return IntStream.range(0, dials)
        .map(
            i -> {
              int other = draw(Lot.DIAL, peer, i, honest);
              return dataCentres == 0
                  ? other
                  : other - other % dataCentres + (peer + (i < dataCentres ? i : 0)) % dataCentres;
            })
        .filter(other -> other < honest);
  }

  /** The sybils that an honest peer takes for honest, and dials. */
  IntStream lures(int peer) {
    return IntStream.range(0, peer < attack.victims() && attack.sybils() > 0 ? attack.lures() : 0)
        .map(i -> honest + draw(Lot.LURE, peer, i, attack.sybils()));
  }

  long latencyMicros(int from, int to) {
    int one = dataCentres == 0 ? from : from % dataCentres;
    int other = dataCentres == 0 ? to : to % dataCentres;
    long way =
        one == other
            ? localMicros
            : nearestMicros
                + draw(
                    Lot.WAY,
                    Math.min(one, other),
                    Math.max(one, other),
                    (int) (farthestMicros - nearestMicros + 1));
    return way + (isSlow(to) ? 1_500_000 : 0);
  }

  long windowMicros() {
    return dataCentres == 0 ? nearestMicros : localMicros;
  }

  /** Bits a microsecond that a peer can send; 0: any number. */
  int megabits(int peer) {
    return megabits.isEmpty() ? 0 : megabits.get(peer % megabits.size());
  }

  boolean isSlow(int peer) {
    return slow > 0 && peer >= publishers && draw(Lot.SLOW, peer, 0, 1_000_000) < slow * 1_000_000;
  }

  int size(int message) {
    return sizes.get(message % sizes.size()).intValue();
  }

  long publishedMicros(int message) {
    return 1_000 * beginMs + (long) (message * 1e6 / rate);
  }

  long endMs() {
    return publishedMicros(messages) / 1_000 + DEADLINE_MS + SETTLE_MS;
  }

  /** When a peer is killed, which may be after the end. */
  long diesMs(int peer) {
    return churn == 0 || peer < publishers
        ? Integer.MAX_VALUE
        : beginMs + draw(Lot.CHURN, peer, 0, (int) (60_000 / churn));
  }

  boolean isApart(int one, int other, long atMs) {
    return atMs >= partedMs && atMs < healedMs && (one + other) % 2 != 0;
  }

  /** Whether a peer was there for a message, on the side of its publisher, for long enough. */
  boolean isDue(int peer, int message) {
    long atMs = publishedMicros(message) / 1_000;
    int publisher = message % publishers;
    boolean cut = isApart(peer, publisher, partedMs) && touches(atMs, partedMs, healedMs);
    return peer < honest
        && peer != publisher
        && !cut
        && !touches(atMs, diesMs(peer), diesMs(peer) + AWAY_MS);
  }

  /** Differs between processes that were not told the same. */
  int fingerprint() {
    return Objects.hash(seed, file.root().render(ConfigRenderOptions.concise()));
  }

  /** A number below the bound that follows from the seed and the arguments. */
  @SuppressWarnings("EnumOrdinal")
  int draw(Lot lot, int one, int other, int bound) {
    return (int)
        Long.remainderUnsigned(
            mix(mix(mix(seed) + lot.ordinal()) + ((long) one << 32 | other)), bound);
  }

  private static long mix(long value) {
    return new SplittableRandom(value).nextLong();
  }

  private static boolean touches(long publishedMs, long fromMs, long untilMs) {
    return publishedMs + DEADLINE_MS > fromMs && publishedMs < untilMs + SETTLE_MS;
  }

  static long ms(Config file, String key) {
    long ms = file.getDuration(key).toMillis();
    require(ms >= 0, key + " must not be negative");
    return ms;
  }

  static double number(Config file, String key, double least, int most) {
    double value = file.getDouble(key);
    require(
        value >= least && value <= most,
        key
            + " is from "
            + BigDecimal.valueOf(least).stripTrailingZeros().toPlainString()
            + " to "
            + most
            + ", not "
            + file.getString(key));
    return value;
  }

  static void require(boolean holds, String rule) {
    if (!holds) {
      throw new IllegalArgumentException(rule);
    }
  }
}
