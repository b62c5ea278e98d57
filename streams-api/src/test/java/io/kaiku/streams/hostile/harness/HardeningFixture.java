package io.kaiku.streams.hostile.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.apache.pekko.stream.OverflowStrategy;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.SinkQueueWithCancel;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.stream.javadsl.SourceQueueWithComplete;
import org.apache.pekko.util.ByteString;

/**
 * A victim peer, and a well-behaved bystander that exchanges traffic with it over one substream and
 * one topic.
 */
public final class HardeningFixture implements AutoCloseable {
  public static final String ECHO = "/hostile/echo";
  public static final String TOPIC = "hostile.events";
  public static final String PING = "/ipfs/ping/1.0.0";
  public static final String ID = "/ipfs/id/1.0.0";
  public static final String PUSH = "/ipfs/id/push/1.0.0";
  public static final String MESHSUB = "/meshsub/1.1.0";
  public static final String PEERS = "/kaiku/peers/1.0.0";

  /**
   * Settings under which no connection or substream times out during a test, however slow the
   * machine is. A test of a timeout starts its own fixture, and shortens only that timeout.
   */
  public static final String NO_TIMEOUTS =
      """
      kaiku.netty.timeouts { upgrade = 3m, negotiation = 3m, linger = 200ms, keep-alive = 3m }
      kaiku.netty.threads.count = 2
      kaiku.node.identify-timeout = 2s
      """;

  private static final int ECHO_BYTES = 4_096;

  public final Peer victim;
  public final Peer bystander;
  private final SourceQueueWithComplete<ByteString> sent;
  private final SinkQueueWithCancel<ByteString> echoed;
  private final Queue<Received> atVictim = new ConcurrentLinkedQueue<>();
  private final Queue<Received> atBystander = new ConcurrentLinkedQueue<>();
  private final SplittableRandom random = new SplittableRandom(7);
  private long round;

  private HardeningFixture(Peer victim, Peer bystander) {
    this.victim = victim;
    this.bystander = bystander;
    victim.handle(ECHO, peer -> Flow.of(ByteString.class));
    Wait.value(bystander.connect(victim.addresses().getFirst()));
    var ends =
        Source.<ByteString>queue(16, OverflowStrategy.backpressure())
            .via(bystander.flow(victim.id(), ECHO))
            .toMat(Sink.<ByteString>queue(), Keep.both())
            .run(bystander.system());
    sent = ends.first();
    echoed = ends.second();
    subscribe(victim.topic(TOPIC), atVictim);
    subscribe(bystander.topic(TOPIC), atBystander);
    Wait.value(victim.topic(TOPIC).ready(1, Duration.ofSeconds(60)));
    Wait.value(bystander.topic(TOPIC).ready(1, Duration.ofSeconds(60)));
    exchangeTraffic();
  }

  public static HardeningFixture start(String settings) {
    Peer victim = Peer.builder().open().listen("127.0.0.1:0").config(settings).startBlocking();
    Peer bystander = Peer.builder().open().listen("127.0.0.1:0").startBlocking();
    return new HardeningFixture(victim, bystander);
  }

  public Multiaddr address() {
    return victim.addresses().getFirst();
  }

  public HostilePeer connectAttacker() throws IOException {
    return HostilePeer.dial(address());
  }

  public KamonCounters newCounters() {
    return new KamonCounters(victim.id());
  }

  /** The hostile part of a test. */
  @FunctionalInterface
  public interface Attack {
    void run() throws Exception;
  }

  /**
   * Runs an attack while the bystander exchanges traffic with the victim, and checks that none is
   * lost.
   */
  public void during(Attack attack) {
    AtomicBoolean finished = new AtomicBoolean();
    AtomicLong rounds = new AtomicLong();
    CompletableFuture<Void> traffic = new CompletableFuture<>();
    Thread.ofVirtual()
        .start(
            () -> {
              try {
                do {
                  exchangeTraffic();
                  rounds.incrementAndGet();
                } while (!finished.get());
                traffic.complete(null);
              } catch (Throwable failure) {
                traffic.completeExceptionally(failure);
              }
            });
    try {
      attack.run();
      long before = rounds.get();
      Wait.until(
          "the traffic continues",
          () -> rounds.get() > before + 1 || traffic.isCompletedExceptionally());
    } catch (Exception e) {
      throw new AssertionError(e);
    } finally {
      finished.set(true);
    }
    Wait.value(traffic);
    assertThat(rounds).hasPositiveValue();
  }

  /**
   * Runs an action that publishes to the topic, and then discards the events that both peers
   * received.
   */
  public void withUncheckedTopic(Attack attack) throws Exception {
    attack.run();
    Bytes last = Bytes.utf8("the last one");
    Wait.value(victim.topic(TOPIC).publish(last));
    Wait.until(
        "the bystander has all events", () -> atBystander.stream().anyMatch(hasPayload(last)));
    atBystander.clear();
    atVictim.clear();
  }

  /** Waits until the bystander has received an event, and discards it. */
  public void awaitAtBystander(Bytes event) {
    Wait.until(
        "the bystander has the event", () -> atBystander.stream().anyMatch(hasPayload(event)));
    atBystander.clear();
  }

  private static Predicate<Received> hasPayload(Bytes data) {
    return event -> event instanceof TopicMessage message && message.data().equals(data);
  }

  /** Checks that a new, well-behaved peer can connect and ping. */
  public void assertAcceptsNewPeer() throws IOException {
    try (HostilePeer newcomer = connectAttacker()) {
      assertPingWorks(newcomer);
    }
  }

  /** Sends one valid ping, and checks the response. */
  public static void assertPingWorks(HostilePeer peer) throws IOException {
    byte[] ping = new byte[32];
    ping[7] = 7;
    HostileStream stream = peer.open(PING).write(ping);
    assertThat(stream.read(32)).isEqualTo(ping);
    stream.finish();
    assertThat(stream.readToEnd()).isEmpty();
  }

  /** Exchanges one echo over the existing substream, and one event in each direction. */
  private synchronized void exchangeTraffic() {
    byte[] token = new byte[ECHO_BYTES];
    random.nextBytes(token);
    Wait.value(sent.offer(ByteString.fromArray(token)));
    ByteString back = ByteString.emptyByteString();
    while (back.size() < ECHO_BYTES) {
      back = back.concat(Wait.value(echoed.pull()).orElseThrow());
    }
    assertThat(Arrays.equals(back.toArray(), token)).isTrue();
    round++;
    exchange(bystander, atVictim, "from bystander " + round);
    exchange(victim, atBystander, "from victim " + round);
  }

  private static void exchange(Peer from, Queue<Received> at, String text) {
    Wait.value(from.topic(TOPIC).publish(Bytes.utf8(text)));
    Wait.until("arrival: " + text, () -> !at.isEmpty());
    Received actual = at.remove();
    assertThat(actual)
        .isInstanceOfSatisfying(
            TopicMessage.class, message -> assertThat(message.data().utf8()).isEqualTo(text));
  }

  private static void subscribe(Topic topic, Queue<Received> into) {
    topic.subscribe(Buffer.spilling().withoutOwn(), CallbackSubscriber.into(into));
  }

  @Override
  public void close() {
    bystander.close();
    victim.close();
  }
}
