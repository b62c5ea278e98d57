package io.kaiku.lab.sim.gossip;

import com.typesafe.config.Config;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.ScoreParams;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The behaviour of the sybils in a scenario. They run Kaiku's router with a mesh that accepts every
 * peer, so they graft whenever they can, and they announce messages that they never deliver. {@code
 * scenarios/steady.conf} documents each parameter.
 */
record SybilAttack(
    int sybils,
    int dials,
    int victims,
    int lures,
    int addresses,
    long connectMs,
    long fromMs,
    double drop,
    int censored,
    Spam spam) {
  /** The spam that a sybil sends to each victim on every heartbeat. */
  enum Spam {
    NONE,
    IHAVE,
    IWANT,
    IDONTWANT,
    GRAFT,
    EXCHANGE,
    LAUNDER
  }

  /**
   * Ids of nonexistent messages. Spread over {@link #RPCS} RPCs, they are twice what a peer
   * accepts.
   */
  private static final List<Bytes> IDS =
      IntStream.range(0, 10_000).mapToObj(i -> Bytes.utf8("none " + i)).toList();

  private static final int RPCS = 20;
  private static final List<Rpc> IHAVES =
      splitIntoRpcs(ids -> Rpc.gossip(List.of(new Rpc.IHave(Scenario.TOPIC, ids)), List.of()));
  private static final List<Rpc> IWANTS = splitIntoRpcs(ids -> Rpc.gossip(List.of(), ids));
  private static final List<Rpc> IDONTWANTS = splitIntoRpcs(Rpc::idontwant);

  static SybilAttack of(Config attack, int honest) {
    int victims = (int) Scenario.number(attack, "victims", 0, Integer.MAX_VALUE);
    return new SybilAttack(
        (int) (honest * Scenario.number(attack, "sybils", 0, 100)),
        (int) Scenario.number(attack, "dials", 1, 1_000),
        victims == 0 ? honest : Math.min(honest, victims),
        attack.getInt("lures"),
        (int) Scenario.number(attack, "addresses", 0, 1_000_000),
        Scenario.ms(attack, "connect"),
        Scenario.ms(attack, "from"),
        Scenario.number(attack, "drop", 0, 1),
        attack.getInt("censored"),
        attack.getEnum(Spam.class, "spam"));
  }

  /**
   * Returns the router configuration of a sybil, which grafts every peer and disables topic
   * scoring.
   */
  static GossipsubConfig routerConfig(GossipsubConfig honest) {
    return new GossipsubConfig(
        new GossipsubConfig.MeshParams(1_000, 1_000, 1_000, 0, 0),
        honest.gossip(),
        honest.timing(),
        honest.limits(),
        honest.topicDefaults().withScore(unscored(honest.score().topic())),
        honest.score(),
        honest.dataCentre(),
        List.of());
  }

  private static ScoreParams.TopicScoreParams unscored(ScoreParams.TopicScoreParams topic) {
    return new ScoreParams.TopicScoreParams(
        0,
        topic.timeInMesh(),
        topic.firstDeliveries(),
        topic.meshDeliveries(),
        topic.meshDeliveriesCap(),
        topic.activationMs(),
        topic.windowMs(),
        topic.meshFailures(),
        topic.invalid());
  }

  /** Returns whether a sybil drops a message of this publisher. */
  boolean drops(int publisher, long nowMs, RandomGenerator random) {
    return nowMs >= fromMs && (publisher < censored || random.nextDouble() < drop);
  }

  /**
   * Returns the spam RPCs for one heartbeat.
   *
   * @param lastId the id of a message that the victims have
   */
  List<Rpc> spam(
      Scenario scenario, MessageAuthor author, Bytes lastId, long nowMs, RandomGenerator random) {
    if (nowMs < fromMs) {
      return spam == Spam.LAUNDER
          ? List.of(emptyMessage(author, Scenario.FARMING_TOPIC))
          : List.of();
    }
    return switch (spam) {
      case NONE -> List.of();
      case IHAVE -> IHAVES;
      case IWANT ->
          Stream.concat(
                  Stream.of(Rpc.gossip(List.of(), Collections.nCopies(300, lastId))),
                  IWANTS.stream())
              .toList();
      case IDONTWANT -> IDONTWANTS;
      case GRAFT ->
          Collections.nCopies(
              RPCS,
              Rpc.control(
                  List.of(),
                  Collections.nCopies(50, Scenario.TOPIC),
                  List.of(new Rpc.Prune(Scenario.TOPIC, 60, List.of()))));
      case LAUNDER ->
          List.of(
              emptyMessage(author, Scenario.FARMING_TOPIC), emptyMessage(author, Scenario.TOPIC));
      case EXCHANGE -> {
        var sybilRecords =
            Stream.generate(
                    () ->
                        new Rpc.PeerInfo(
                            scenario.id(scenario.honest + random.nextInt(sybils)).bytes(),
                            ScenarioPeer.RECORD))
                .limit(RpcCodec.MAX_EXCHANGED_PEERS)
                .toList();
        yield List.of(
            Rpc.control(
                List.of(), List.of(), List.of(new Rpc.Prune(Scenario.TOPIC, 1, sybilRecords))));
      }
    };
  }

  /**
   * Returns an empty message, which counts as valid in the farming topic and as forged in the main
   * topic.
   */
  private static Rpc emptyMessage(MessageAuthor author, String topic) {
    return Rpc.ofMessages(
        List.of(author.create(topic, Bytes.EMPTY, SignaturePolicy.STRICT_SIGN, false).detached()));
  }

  private static List<Rpc> splitIntoRpcs(Function<List<Bytes>, Rpc> rpc) {
    int each = IDS.size() / RPCS;
    return IntStream.range(0, RPCS)
        .mapToObj(i -> rpc.apply(IDS.subList(i * each, (i + 1) * each)))
        .toList();
  }
}
