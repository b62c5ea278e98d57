package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.streams.hostile.harness.CountingListener;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawRpc;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import io.kaiku.streams.topic.Topic;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Gossipsub's parsing and memory limits against a hostile peer. Attacks on routing are covered by
 * the router's simulations.
 */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class GossipsubHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final long SLACK = 24L << 20;
  private static final byte[] DATA = {1, 2, 3};

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  /** Returns frames that must be rejected before they are decoded. */
  static Stream<Arguments> malformedFrames() {
    RawProtobuf groups = RawProtobuf.message();
    RawProtobuf unknown = RawProtobuf.message();
    for (int i = 0; i < 100_000; i++) {
      groups.tag(9, 3);
      unknown.number(99, 1);
    }
    return Stream.of(
        Arguments.of("1 MiB and a byte", RawProtobuf.varint((1 << 20) + 1)),
        Arguments.of("2^63 bytes", RawProtobuf.varint(Long.MIN_VALUE)),
        Arguments.of("an endless length", repeated(new byte[] {-1}, 20)),
        Arguments.of("a length of two forms", new byte[] {(byte) 0x80, 0}),
        Arguments.of(
            "349,525 subscriptions", framed(many(RawRpc.SUBSCRIPTION, 349_525, new byte[1]))),
        Arguments.of("100,000 empty messages", framed(many(RawRpc.PUBLISH, 100_000, new byte[0]))),
        Arguments.of("100,000 groups in groups", framed(groups.toArray())),
        Arguments.of("100,000 unknown fields", framed(unknown.toArray())),
        Arguments.of("1,000 controls", framed(many(RawRpc.CONTROL, 1_000, new byte[0]))),
        Arguments.of(
            "a control of grafts", framed(control(many(RawRpc.GRAFT, 100_000, new byte[0])))),
        Arguments.of("a field that is longer", framed(new byte[] {0x12, 0x7f, 1})),
        Arguments.of("no wire type", framed(new byte[] {0x0f, 0})),
        Arguments.of("field zero", framed(new byte[] {0x02, 0})));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("malformedFrames")
  void malformedFrameResetsTheSubstream(String name, byte[] frame) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      try {
        stream.write(frame);
      } catch (HostilePeer.ClosedException closed) {
        // The reset arrived during the write.
      }
      assertThat(stream.awaitReset()).as(name).isEqualTo(VIOLATION);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrement("link.malformed");
  }

  @Test
  void repeatedMalformedFramesCloseTheConnection() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    byte[] bomb = framed(many(RawRpc.SUBSCRIPTION, 349_525, new byte[1]));
    try (HostilePeer attacker = fixture.connectAttacker()) {
      fixture.during(
          () -> {
            for (int i = 0; i < 20 && !attacker.isEnded(); i++) {
              try {
                HostileStream stream = attacker.open(HardeningFixture.MESHSUB).write(bomb);
                Wait.until("the substream is reset", stream::isFinished);
              } catch (HostilePeer.ClosedException | IOException closed) {
                // The substream, or finally the connection, was closed during the write.
              }
            }
          });
      assertThat(attacker.awaitEnd().code()).hasValue(VIOLATION);
    }
    counters.awaitIncrements("link.malformed", 3);
    counters.awaitIncrement("disconnect.PROTOCOL_VIOLATION");
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /**
   * The subscriptions of one peer are bounded, are released when it disconnects, and do not
   * displace other topics.
   */
  @Test
  void topicsOfOnePeerAreBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    fixture.bystander.topic("early").join();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      fixture.during(
          () -> {
            int topic = 0;
            for (int rpc = 0; rpc < 100; rpc++) {
              RawProtobuf message = RawProtobuf.message();
              for (int i = 0; i < 1_000; i++) {
                subscription(message, true, "topic " + topic++);
              }
              stream.write(framed(message.toArray()));
            }
          });
      attacker.awaitProcessed();
      counters.awaitIncrements("refused.topic_limit", 90_000);
      MemoryUsage.awaitWithin(before, SLACK);
      for (String name : List.of("early", "late")) {
        Topic topic = fixture.victim.topic(name);
        fixture.bystander.topic(name).join();
        topic.join();
        Wait.value(topic.ready(1, Wait.TIMEOUT));
      }
      Topic attackersTopic = fixture.victim.topic("topic 9999");
      attackersTopic.join();
      Wait.until(
          "the earlier subscription is known",
          () -> attackersTopic.peers().peers().contains(attacker.id));
    }
    MemoryUsage.awaitWithin(before, SLACK);
  }

  @Test
  void graftFloodGraylistsThePeer() throws IOException {
    KamonCounters counters = fixture.newCounters();
    RawProtobuf topic = RawProtobuf.message().text(1, HardeningFixture.TOPIC);
    byte[] rpc =
        framed(
            control(
                RawProtobuf.message()
                    .message(RawRpc.GRAFT, topic)
                    .message(RawRpc.PRUNE, topic)
                    .toArray()));
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      fixture.during(() -> stream.write(repeated(rpc, 1_000)));

      counters.awaitIncrement("refused.graylisted");
      Wait.until(
          "the score has a behaviour penalty",
          () ->
              fixture.victim.router().scores().entrySet().stream()
                  .anyMatch(
                      one ->
                          one.getKey().equals(attacker.id) && one.getValue().behaviour() < -2_000));
    }
  }

  @Test
  void subscriptionChurnIsIgnored() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      fixture.during(
          () -> {
            for (int rpc = 0; rpc < 50; rpc++) {
              RawProtobuf message = RawProtobuf.message();
              for (int i = 0; i < 1_000; i++) {
                subscription(message, i % 2 == 0, HardeningFixture.TOPIC);
              }
              stream.write(framed(message.toArray()));
            }
          });
      counters.awaitIncrement("refused.churn");
    }
  }

  /** Floods IHAVE, IWANT, GRAFT and PRUNE, with back-off values that could overflow. */
  @Test
  void controlFloodIsBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      RawProtobuf hello = RawProtobuf.message();
      subscription(hello, true, HardeningFixture.TOPIC);
      stream.write(framed(hello.toArray()));
      fixture.during(
          () -> {
            for (int rpc = 0; rpc < 30; rpc++) {
              RawProtobuf have = RawProtobuf.message().text(1, HardeningFixture.TOPIC);
              RawProtobuf want = RawProtobuf.message();
              for (int i = 0; i < 1_000; i++) {
                have.bytes(2, id(rpc, i));
                want.bytes(1, id(rpc, i));
              }
              RawProtobuf control =
                  RawProtobuf.message().message(RawRpc.IHAVE, have).message(RawRpc.IWANT, want);
              // After these it is graylisted, so they come last.
              for (int i = 0; rpc >= 25 && i < 50; i++) {
                control.message(
                    RawRpc.GRAFT, RawProtobuf.message().text(1, HardeningFixture.TOPIC));
                control.message(RawRpc.GRAFT, RawProtobuf.message().text(1, "unknown " + i));
                control.message(RawRpc.PRUNE, prune(i));
              }
              stream.write(framed(control(control.toArray())));
            }
          });
      counters.awaitIncrement("refused.ihave_flood");
      counters.awaitIncrement("refused.iwant_flood");
      HardeningFixture.assertPingWorks(attacker);
    }
    MemoryUsage.awaitWithin(before, SLACK);
  }

  /**
   * A PRUNE may suggest other peers, but must not make the victim dial arbitrary addresses without
   * limit.
   */
  @Test
  void peerExchangeInPruneCausesFewDials() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (CountingListener listener = new CountingListener();
        HostilePeer attacker = fixture.connectAttacker()) {
      List<Multiaddr> everywhere =
          IntStream.rangeClosed(1, 100)
              .mapToObj(host -> Multiaddr.of("/ip4/127.0.2." + host + "/tcp/" + listener.port()))
              .toList();
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      fixture.during(
          () -> {
            for (int rpc = 0; rpc < 300; rpc++) {
              Identity one = HostilePeer.identity();
              byte[] record =
                  new PeerRecord(one.peerId(), 1, everywhere).seal(one).encoded().toArray();
              RawProtobuf info =
                  RawProtobuf.message().bytes(1, one.peerId().bytes().toArray()).bytes(2, record);
              RawProtobuf prune =
                  RawProtobuf.message().text(1, HardeningFixture.TOPIC).message(2, info);
              stream.write(
                  framed(control(RawProtobuf.message().message(RawRpc.PRUNE, prune).toArray())));
              attacker.awaitProcessed();
            }
          });
      counters.awaitIncrements("exchange.too_many", 200);
      assertThat(listener.accepted()).isLessThan(200);
      HardeningFixture.assertPingWorks(attacker);
    }
  }

  /**
   * Sends messages with bad signatures, in the victim's name, without an author, and for a topic
   * that is not joined.
   */
  @Test
  void forgedMessagesAreRejected() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Identity author = HostilePeer.identity();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.MESHSUB);
      RawProtobuf rpc = RawProtobuf.message();
      rpc.message(RawRpc.PUBLISH, RawRpc.signed(author, HardeningFixture.TOPIC, 1, DATA, true));
      rpc.message(
          RawRpc.PUBLISH,
          RawRpc.message(fixture.victim.id().bytes().toArray(), HardeningFixture.TOPIC, 2, DATA)
              .bytes(5, new byte[64]));
      rpc.message(
          RawRpc.PUBLISH,
          RawProtobuf.message().bytes(2, new byte[9]).text(4, HardeningFixture.TOPIC));
      rpc.message(RawRpc.PUBLISH, RawRpc.signed(author, "never.joined", 3, DATA, false));
      stream.write(framed(rpc.toArray()));
      RawProtobuf forged = RawProtobuf.message();
      for (int i = 0; i < 500; i++) {
        forged.message(
            RawRpc.PUBLISH, RawRpc.signed(author, HardeningFixture.TOPIC, 100 + i, DATA, true));
      }
      fixture.during(() -> stream.write(framed(forged.toArray())));
      counters.awaitIncrements("refused.forged", 100);
      counters.awaitIncrement("refused.our_own");
      counters.awaitIncrement("refused.policy");
      counters.awaitIncrement("refused.not_joined");
      HardeningFixture.assertPingWorks(attacker);
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** The attacker opens its gossipsub substream 10,000 times. */
  @Test
  void replacedStreamsLeakNoMemory() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      byte[] nothing =
          RawNoiseHandshake.join(
              RawSocket.line(RawSocket.MULTISTREAM),
              RawSocket.line(HardeningFixture.MESHSUB),
              new byte[64]);
      fixture.during(
          () -> {
            for (int i = 0; i < 10_000; i++) {
              HostileStream stream = attacker.substream();
              attacker.send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, nothing));
              if (i % 100 == 99) {
                attacker.awaitProcessed();
              }
            }
          });
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrements("link.inbound_replaced", 9_000);
    MemoryUsage.awaitWithin(before, SLACK);
  }

  /** The subscriber stops reading, so its TCP window drops to zero. */
  @Test
  void slowReaderLosesMessagesWithoutSlowingOthers() throws Exception {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer slow = stalledSubscriber(fixture)) {
      publishLargeEvents(fixture);
      counters.awaitIncrement("link.lost.overflow");
      // Both peers in this process also keep recent events in their message caches.
      MemoryUsage.awaitWithin(before, 2 * 70 * (100 << 10) + SLACK);
      assertThat(fixture.victim.topic(HardeningFixture.TOPIC).peers().peers()).contains(slow.id);
    }
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** The connection is closed after two keep-alive intervals without progress. */
  @Test
  void slowReaderIsDisconnected() throws Exception {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.timeouts.keep-alive = 2s")) {
      KamonCounters counters = shortTimeout.newCounters();
      try (HostilePeer slow = stalledSubscriber(shortTimeout)) {
        publishLargeEvents(shortTimeout);
        counters.awaitIncrement("connection.dead");
        slow.resumeReading();
        slow.awaitEnd();
      }
      shortTimeout.during(shortTimeout::assertAcceptsNewPeer);
    }
  }

  private static HostilePeer stalledSubscriber(HardeningFixture fixture) throws Exception {
    CountDownLatch opened = new CountDownLatch(1);
    Map<String, HostilePeer.StreamHandler> handlers =
        Map.of(HardeningFixture.MESHSUB, stream -> opened.countDown());
    HostilePeer slow =
        HostilePeer.dial(
            RawSocket.dialFrom(null, fixture.address(), 16 << 10),
            HostilePeer.identity(),
            handlers);
    RawProtobuf hello = RawProtobuf.message();
    subscription(hello, true, HardeningFixture.TOPIC);
    slow.open(HardeningFixture.MESHSUB).write(framed(hello.toArray()));
    assertThat(opened.await(60, TimeUnit.SECONDS)).isTrue();
    Wait.until(
        "the slow peer has subscribed",
        () -> fixture.victim.topic(HardeningFixture.TOPIC).peers().peers().contains(slow.id));
    slow.stopReading();
    return slow;
  }

  /**
   * Publishes 70 events of 100 KiB, each after the well-behaved peer has received the one before.
   */
  private static void publishLargeEvents(HardeningFixture fixture) throws Exception {
    fixture.withUncheckedTopic(
        () -> {
          List<CompletionStage<?>> published = new ArrayList<>();
          for (int i = 0; i < 70; i++) {
            Bytes event = Bytes.wrap(new byte[(100 << 10) + i]);
            published.add(fixture.victim.topic(HardeningFixture.TOPIC).publish(event));
            fixture.awaitAtBystander(event);
          }
          published.forEach(Wait::value);
        });
  }

  private static void subscription(RawProtobuf rpc, boolean on, String topic) {
    rpc.message(RawRpc.SUBSCRIPTION, RawProtobuf.message().number(1, on ? 1 : 0).text(2, topic));
  }

  private static RawProtobuf prune(int i) {
    long[] backOffs = {0, 1, 1L << 31, Long.MAX_VALUE, -1};
    RawProtobuf prune =
        RawProtobuf.message().text(1, i % 2 == 0 ? HardeningFixture.TOPIC : "other " + i);
    for (int peer = 0; peer < 20; peer++) {
      prune.message(2, RawProtobuf.message().bytes(1, id(i, peer)).bytes(2, new byte[40]));
    }
    return prune.number(3, backOffs[i % backOffs.length]);
  }

  private static byte[] control(byte[] body) {
    return RawProtobuf.message().bytes(RawRpc.CONTROL, body).toArray();
  }

  private static byte[] id(int a, int b) {
    return ByteBuffer.allocate(20).putInt(a).putInt(b).array();
  }

  private static byte[] framed(byte[] rpc) {
    return RawProtobuf.delimited(rpc);
  }

  private static byte[] many(int field, int times, byte[] value) {
    byte[] one = RawProtobuf.message().bytes(field, value).toArray();
    return repeated(one, Math.min(times, ((1 << 20) - 16) / one.length));
  }

  private static byte[] repeated(byte[] bytes, int times) {
    List<byte[]> parts = new ArrayList<>();
    for (int i = 0; i < times; i++) {
      parts.add(bytes);
    }
    return RawNoiseHandshake.join(parts.toArray(byte[][]::new));
  }
}
