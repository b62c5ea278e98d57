package io.kaiku.persona;

import com.typesafe.config.ConfigUtil;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.Signalling;
import io.kaiku.persona.core.SignedOffer;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.time.Duration;
import java.time.Instant;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * A channel on a durable topic, whose events are the bare messages. The persona's transport
 * identity reads the topic. Every reader sees the author of a stored event, so each message is
 * published by a new peer that is used for nothing else.
 */
final class DurableChannel implements Channel {
  private static final Duration MAX_WAIT = Duration.ofDays(1);
  private static final Duration SKEW = Duration.ofSeconds(30);
  private static final int MAX_BACKLOG = 4_096;
  private static final int MAX_PUBLISHERS = 8;
  private static final long RETRY_MS = 5_000;

  private final String topicName;
  private final Duration wait;
  private final List<String> keepers;

  /** Receives what a channel has read. */
  interface Receiver {
    void onBacklog(List<Bytes> messages);

    void onMessage(Bytes message);

    void onFailure(String reason);
  }

  DurableChannel(String topicName, Duration wait, List<String> keepers) {
    if (wait.isNegative() || wait.compareTo(MAX_WAIT) > 0) {
      throw new KaikuException.Misconfigured(
          "channel", "a durable channel would wait for " + wait, "use at most one day");
    }
    for (String keeper : keepers) {
      if (!keeper.contains("/p2p/")) {
        throw new KaikuException.Misconfigured(
            "channel",
            "the address of the keeper " + keeper + " names no peer",
            "use a multiaddr that ends in /p2p/PEERID");
      }
    }
    this.topicName = topicName;
    this.wait = wait;
    this.keepers = keepers;
  }

  @Override
  public String name() {
    return "durable/" + topicName;
  }

  /** The delay includes the start of the publishing peer and its handshake with the keepers. */
  @Override
  public Duration maxDelay() {
    return Duration.ofSeconds(2);
  }

  long waitMs() {
    return Math.max(1, wait.toMillis());
  }

  List<String> keepers() {
    return keepers;
  }

  /**
   * Adds the keepers to a peer's settings. The peer would otherwise dial any member that claims to
   * keep the topic, and so reveal its address to that member.
   */
  PeerBuilder configure(PeerBuilder builder) {
    if (keepers.isEmpty()) {
      throw new KaikuException.Misconfigured(
          "channel", name() + " has no keeper", "pass their addresses to Channel.durable");
    }
    String path = ConfigUtil.joinPath("kaiku", "durable", "topics", topicName, "keepers");
    return builder.config(path + " = " + keepers.stream().map(ConfigUtil::quoteString).toList());
  }

  /**
   * Returns a function that publishes each message through a new peer, and blocks until it is
   * stored. A caller stops retransmitting long before its call times out, so a sealed message that
   * fails is retried here until the channel's {@code wait} has passed. An offer is not retried.
   */
  Function<Bytes, CompletionStage<Void>> publisher(
      Function<UnaryOperator<PeerBuilder>, Endpoint> start, Consumer<String> onFailure) {
    var running = new Semaphore(MAX_PUBLISHERS, true);
    return message -> {
      long startNanos = System.nanoTime();
      while (true) {
        running.acquireUninterruptibly();
        try {
          publishOnce(start, message);
          return CompletableFuture.completedStage(null);
        } catch (DurableException e) {
          if (SignedOffer.isOffer(message) || System.nanoTime() - startNanos > wait.toNanos()) {
            throw e;
          }
          onFailure.accept("a message is published again: " + e.getMessage());
        } finally {
          running.release();
        }
        new CompletableFuture<Boolean>()
            .completeOnTimeout(true, RETRY_MS, TimeUnit.MILLISECONDS)
            .join();
      }
    };
  }

  private void publishOnce(Function<UnaryOperator<PeerBuilder>, Endpoint> start, Bytes message) {
    Endpoint author =
        start.apply(builder -> configure(builder).seeds(keepers.toArray(String[]::new)));
    try {
      var unused = ApiStages.join(topicAt(author.peer()).publish(message));
    } finally {
      author.release();
    }
  }

  /**
   * Reads with a peer until the registration is closed. After a failure, it begins again with the
   * backlog.
   */
  Registration attach(Peer peer, ChannelRoute route, Receiver receiver) {
    Thread reader =
        Thread.ofVirtual().name("kaiku-channel").start(() -> read(peer, route, receiver));
    return reader::interrupt;
  }

  private void read(Peer peer, ChannelRoute route, Receiver receiver) {
    var stopped = new CountDownLatch(1);
    var unused = peer.stopped().whenComplete((done, failure) -> stopped.countDown());
    try {
      do {
        try {
          readOnce(peer, route, receiver);
        } catch (ExecutionException | KaikuException e) {
          receiver.onFailure(Causes.describe(e));
        }
      } while (!stopped.await(RETRY_MS, TimeUnit.MILLISECONDS));
    } catch (InterruptedException replaced) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * The two replays overlap by more than the clocks may differ, and {@link Signalling} ignores the
   * repeats.
   */
  private void readOnce(Peer peer, ChannelRoute route, Receiver receiver)
      throws ExecutionException, InterruptedException {
    DurableTopic<Bytes> topic = topicAt(peer);
    Instant recently = Instant.now().minus(SKEW);
    Deque<Bytes> backlog = new ConcurrentLinkedDeque<>();
    var count = new AtomicInteger();
    consume(
        topic.replay(Start.at(Instant.now().minusMillis(route.backlogMs()))),
        message -> {
          if (!SignedOffer.isOffer(message)) {
            backlog.add(message.compact());
            if (count.incrementAndGet() > MAX_BACKLOG) {
              backlog.remove();
            }
          }
        });
    if (count.get() > MAX_BACKLOG) {
      receiver.onFailure(
          "only the last " + MAX_BACKLOG + " of " + count + " stored messages were read");
    }
    receiver.onBacklog(List.copyOf(backlog));
    consume(topic.replay(Start.at(recently)).following(), receiver::onMessage);
  }

  private static void consume(EventReplay<Bytes> replay, Consumer<Bytes> receiver)
      throws ExecutionException, InterruptedException {
    var ended = new CompletableFuture<Void>();
    var subscriber =
        new UnboundedSubscriber<Message<Bytes>>(
            event -> {
              if (event.value().size() <= SignedOffer.MAX_BYTES) {
                receiver.accept(event.value());
              }
            },
            failure -> {
              if (failure == null) {
                ended.complete(null);
              } else {
                ended.completeExceptionally(failure);
              }
            });
    try {
      replay.subscribe(subscriber);
      ended.get();
    } finally {
      subscriber.cancel();
    }
  }

  private DurableTopic<Bytes> topicAt(Peer peer) {
    return EventBus.of(peer).topic(topicName, Codec.bytes()).durable();
  }

  @Override
  public CompletionStage<Void> publish(Bytes message) {
    throw unattached();
  }

  @Override
  public Flow.Publisher<Bytes> messages() {
    throw unattached();
  }

  private KaikuException unattached() {
    return new KaikuException.Misconfigured(
        "channel",
        name() + " is used without a persona",
        "pass the channel itself to PersonaBuilder.channel");
  }
}
