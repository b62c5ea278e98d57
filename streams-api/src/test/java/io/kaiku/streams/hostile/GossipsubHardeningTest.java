package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.streams.hostile.bad.CountingListener;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.MemoryUsage;
import io.kaiku.streams.hostile.bad.RawNoiseHandshake;
import io.kaiku.streams.hostile.bad.RawProtobuf;
import io.kaiku.streams.hostile.bad.RawRpc;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.testing.Poll;
import io.kaiku.streams.topic.Topic;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Cases GS that are about bytes and memory; those about routing are simulated elsewhere. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class GossipsubHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final long SLACK = 24L << 20;
  private static final byte[] DATA = {1, 2, 3};

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** GS1 and DS2: frames that are refused before anything is made of them. */
  static Stream<Arguments> framesThatAreTooMuch() {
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
  @MethodSource("framesThatAreTooMuch")
  void gs1FramesThatAreTooMuchAreRefused(String name, byte[] frame) throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      try {
        stream.write(frame);
      } catch (HostilePeer.GoneException refused) {
        // In the middle of it.
      }
      assertThat(stream.awaitReset()).as(name).isEqualTo(VIOLATION);
      HardeningFixture.pings(bad);
    }
    counted.rose("link.malformed");
  }

  /** Whoever goes on with it is disconnected. */
  @Test
  void gs1WhoSendsNothingElseIsDisconnected() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    byte[] bomb = framed(many(RawRpc.SUBSCRIPTION, 349_525, new byte[1]));
    try (HostilePeer bad = scene.intruder()) {
      scene.during(
          () -> {
            for (int i = 0; i < 20 && !bad.isEnded(); i++) {
              try {
                HostileStream stream = bad.open(HardeningFixture.MESHSUB).write(bomb);
                Poll.until("it is judged", stream::isFinished);
              } catch (HostilePeer.GoneException | IOException refused) {
                // In the middle of it, at first the substream and at last the connection.
              }
            }
          });
      assertThat(bad.awaitEnd().code()).hasValue(VIOLATION);
    }
    counted.roseBy("link.malformed", 3);
    counted.rose("disconnect.PROTOCOL_VIOLATION");
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** GS2: what is kept of the topics of one peer is bounded, goes with it, and hides no other. */
  @Test
  void gs2TopicsOfOnePeerAreBounded() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    scene.friend.topic("early").join();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      scene.during(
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
      bad.settle();
      counted.roseBy("refused.topic_limit", 90_000);
      MemoryUsage.isBackTo(before, SLACK);
      for (String name : List.of("early", "late")) {
        Topic topic = scene.victim.topic(name);
        scene.friend.topic(name).join();
        topic.join();
        Poll.done(topic.ready(1, Duration.ofSeconds(60)));
      }
      Topic theirs = scene.victim.topic("topic 9999");
      theirs.join();
      Poll.until("it was remembered", () -> theirs.peers().peers().contains(bad.id));
    }
    MemoryUsage.isBackTo(before, SLACK);
  }

  @Test
  void gs6WhoGraftsAgainAndAgainIsGraylisted() throws IOException {
    KamonCounters counted = scene.counting();
    RawProtobuf topic = RawProtobuf.message().text(1, HardeningFixture.TOPIC);
    byte[] rpc =
        framed(
            control(
                RawProtobuf.message()
                    .message(RawRpc.GRAFT, topic)
                    .message(RawRpc.PRUNE, topic)
                    .toArray()));
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      scene.during(() -> stream.write(repeated(rpc, 1_000)));

      counted.rose("refused.graylisted");
      Poll.until(
          "its score shows why",
          () ->
              scene.victim.router().scores().entrySet().stream()
                  .anyMatch(
                      one -> one.getKey().equals(bad.id) && one.getValue().behaviour() < -2_000));
    }
  }

  @Test
  void gs2ChurnIsIgnored() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      scene.during(
          () -> {
            for (int rpc = 0; rpc < 50; rpc++) {
              RawProtobuf message = RawProtobuf.message();
              for (int i = 0; i < 1_000; i++) {
                subscription(message, i % 2 == 0, HardeningFixture.TOPIC);
              }
              stream.write(framed(message.toArray()));
            }
          });
      counted.rose("refused.churn");
    }
  }

  /** GS3, GS4, GS6, GS7, GS8 with every number that overflows something. */
  @Test
  void gs3ControlWithoutEndIsBounded() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      RawProtobuf hello = RawProtobuf.message();
      subscription(hello, true, HardeningFixture.TOPIC);
      stream.write(framed(hello.toArray()));
      scene.during(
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
      counted.rose("refused.ihave_flood");
      counted.rose("refused.iwant_flood");
      HardeningFixture.pings(bad);
    }
    MemoryUsage.isBackTo(before, SLACK);
  }

  /**
   * Whoever prunes us may name other peers, but not have us dial addresses of its choice for ever.
   */
  @Test
  void gs8WhoNamesPeersCausesFewDials() throws IOException {
    KamonCounters counted = scene.counting();
    try (CountingListener doors = new CountingListener();
        HostilePeer bad = scene.intruder()) {
      List<Multiaddr> everywhere =
          IntStream.rangeClosed(1, 100)
              .mapToObj(host -> Multiaddr.of("/ip4/127.0.2." + host + "/tcp/" + doors.port()))
              .toList();
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      scene.during(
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
              bad.settle();
            }
          });
      counted.roseBy("exchange.too_many", 200);
      assertThat(doors.opened()).isLessThan(200);
      HardeningFixture.pings(bad);
    }
  }

  /** Messages of others, of us, of nobody, and the same one a thousand times. */
  @Test
  void gs1ForgeriesAreRefused() throws IOException {
    KamonCounters counted = scene.counting();
    Identity author = HostilePeer.identity();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.MESHSUB);
      RawProtobuf rpc = RawProtobuf.message();
      rpc.message(RawRpc.PUBLISH, RawRpc.signed(author, HardeningFixture.TOPIC, 1, DATA, true));
      rpc.message(
          RawRpc.PUBLISH,
          RawRpc.message(scene.victim.id().bytes().toArray(), HardeningFixture.TOPIC, 2, DATA)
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
      scene.during(() -> stream.write(framed(forged.toArray())));
      counted.roseBy("refused.forged", 100);
      counted.rose("refused.our_own");
      counted.rose("refused.policy");
      counted.rose("refused.not_joined");
      HardeningFixture.pings(bad);
    }
    scene.during(scene::welcomes);
  }

  /** The stream that is opened again and again. */
  @Test
  void gs1StreamsThatReplaceOneAnotherLeaveNothing() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      byte[] nothing =
          RawNoiseHandshake.join(
              RawSocket.line(RawSocket.MULTISTREAM),
              RawSocket.line(HardeningFixture.MESHSUB),
              new byte[64]);
      scene.during(
          () -> {
            for (int i = 0; i < 10_000; i++) {
              HostileStream stream = bad.substream();
              bad.send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, nothing));
              if (i % 100 == 99) {
                bad.settle();
              }
            }
          });
      HardeningFixture.pings(bad);
    }
    counted.roseBy("link.inbound_replaced", 9_000);
    MemoryUsage.isBackTo(before, SLACK);
  }

  /** GS18: one that subscribes and takes nothing, with a TCP window of zero. */
  @Test
  void gs18SlowReadersLoseMessagesAndSlowNobody() throws Exception {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer slow = stalledSubscriber(scene)) {
      publishLargeEvents(scene);
      counted.rose("link.lost.overflow");
      // Both peers of this process also keep the last events for those who ask for them.
      MemoryUsage.isBackTo(before, 2 * 70 * (100 << 10) + SLACK);
      assertThat(scene.victim.topic(HardeningFixture.TOPIC).peers().peers()).contains(slow.id);
    }
    MemoryUsage.isBackTo(before, SLACK);
    scene.during(scene::welcomes);
  }

  /** GS18: the connection is closed when nothing has moved for two keep-alive intervals. */
  @Test
  void gs18SlowReadersAreDisconnected() throws Exception {
    try (HardeningFixture timed =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.deadlines.keep-alive = 2s")) {
      KamonCounters counted = timed.counting();
      try (HostilePeer slow = stalledSubscriber(timed)) {
        publishLargeEvents(timed);
        counted.rose("connection.dead");
        slow.readOn();
        slow.awaitEnd();
      }
      timed.during(timed::welcomes);
    }
  }

  private static HostilePeer stalledSubscriber(HardeningFixture scene) throws Exception {
    CountDownLatch opened = new CountDownLatch(1);
    Map<String, HostilePeer.Answer> answers =
        Map.of(HardeningFixture.MESHSUB, stream -> opened.countDown());
    HostilePeer slow =
        HostilePeer.dial(
            RawSocket.dialFrom(null, scene.address(), 16 << 10), HostilePeer.identity(), answers);
    RawProtobuf hello = RawProtobuf.message();
    subscription(hello, true, HardeningFixture.TOPIC);
    slow.open(HardeningFixture.MESHSUB).write(framed(hello.toArray()));
    assertThat(opened.await(60, TimeUnit.SECONDS)).isTrue();
    Poll.until(
        "it is a peer of the topic",
        () -> scene.victim.topic(HardeningFixture.TOPIC).peers().peers().contains(slow.id));
    slow.stopReading();
    return slow;
  }

  /**
   * Publishes 70 events of 100 KiB, each after the well-behaved peer has received the one before.
   */
  private static void publishLargeEvents(HardeningFixture scene) throws Exception {
    scene.quietly(
        () -> {
          List<CompletionStage<?>> published = new ArrayList<>();
          for (int i = 0; i < 70; i++) {
            Bytes event = Bytes.wrap(new byte[(100 << 10) + i]);
            published.add(scene.victim.topic(HardeningFixture.TOPIC).publish(event));
            scene.awaitAtFriend(event);
          }
          published.forEach(Poll::done);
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
