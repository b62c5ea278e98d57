package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.spi.ApiStages;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the methods of one {@link Channel} on virtual threads, with a limit, and survives their
 * failures. Thread-safe.
 */
final class ChannelDriver {
  private static final Logger LOG = LoggerFactory.getLogger(ChannelDriver.class);
  private static final int MAX_PUBLISHING = 256;
  private static final long RESUBSCRIBE_MS = 5_000;
  private static final Duration MIN_DELAY = Duration.ofMillis(50);
  private static final Duration MAX_DELAY = Duration.ofMinutes(1);

  private final Channel channel;
  private final ChannelRoute route;
  private final Semaphore publishing = new Semaphore(MAX_PUBLISHING);
  private final LogThrottle failureLog = new LogThrottle();
  private volatile @Nullable UnboundedSubscriber<Bytes> subscriber;
  private volatile Function<Bytes, CompletionStage<Void>> publisher;
  private volatile boolean closed;

  ChannelDriver(Channel channel) {
    Duration delay = channel.maxDelay();
    if (delay.compareTo(MIN_DELAY) < 0 || delay.compareTo(MAX_DELAY) > 0) {
      throw new KaikuException.Misconfigured(
          "channel", "a channel has a maxDelay of " + delay, "use 50 ms to one minute");
    }
    this.channel = channel;
    this.route =
        new ChannelRoute(
            channel.name(),
            delay.toMillis(),
            Optional.empty(),
            channel instanceof DurableChannel durable ? durable.waitMs() : 0);
    this.publisher = channel::publish;
  }

  ChannelRoute route() {
    return route;
  }

  /** Gives a transport identity the settings that this channel needs. */
  void configure(PeerBuilder transport) {
    if (channel instanceof DurableChannel durable) {
      durable.configure(transport);
    }
  }

  /** Returns the seeds that a transport identity needs for this channel. */
  List<String> seeds() {
    return switch (channel) {
      case TopicChannel topic -> topic.seeds();
      case DurableChannel durable -> durable.keepers();
      default -> List.of();
    };
  }

  /** Lets a durable channel start the peers that publish its messages. */
  void publishThrough(Endpoints endpoints) {
    if (channel instanceof DurableChannel durable) {
      publisher = durable.publisher(endpoints::courier, this::warn);
    }
  }

  /**
   * Reserves a topic channel until {@link #close}, because it publishes through the peer that was
   * attached last.
   */
  void claim() {
    if (channel instanceof TopicChannel topic && !topic.owner.compareAndSet(null, this)) {
      throw new KaikuException.Misconfigured(
          "channel",
          "another persona uses this instance of " + route.channel(),
          "call Channel.topic for each persona");
    }
  }

  /**
   * Starts to receive through a new transport identity, if the channel is a topic or a durable
   * topic.
   */
  Registration attach(
      Peer peer, BiConsumer<ChannelRoute, Bytes> receiver, Consumer<SignalCommand> machine) {
    return switch (channel) {
      case TopicChannel topic ->
          topic.attach(
              peer, (neighbour, message) -> receiver.accept(route.via(neighbour), message));
      case DurableChannel durable ->
          durable.attach(
              peer,
              route,
              new DurableChannel.Receiver() {
                @Override
                public void onBacklog(List<Bytes> messages) {
                  machine.accept(new SignalCommand.Backlog(route, messages));
                }

                @Override
                public void onMessage(Bytes message) {
                  receiver.accept(route, message);
                }

                @Override
                public void onFailure(String reason) {
                  if (!closed) {
                    warn(reason);
                  }
                }
              });
      default -> () -> {};
    };
  }

  /**
   * Starts to receive until {@link #close}, unless the channel is {@linkplain #attach attached}.
   * Runs the channel's code on this thread.
   */
  void subscribe(BiConsumer<ChannelRoute, Bytes> receiver, Alarms alarms) {
    if (closed || channel instanceof TopicChannel || channel instanceof DurableChannel) {
      return;
    }
    Consumer<String> retry =
        reason -> {
          if (!closed) {
            warn("the subscription has ended, and is renewed: " + reason);
            var unused =
                alarms.in(
                    RESUBSCRIBE_MS, () -> ApiStages.runCallback(() -> subscribe(receiver, alarms)));
          }
        };
    var next =
        new UnboundedSubscriber<Bytes>(
            message -> receiver.accept(route, message),
            failure -> retry.accept(failure == null ? "it has completed" : failure.toString()));
    subscriber = next;
    try {
      channel.messages().subscribe(next);
    } catch (RuntimeException e) {
      retry.accept(e.toString());
    }
    if (closed) {
      next.cancel();
    }
  }

  /** Publishes a message at best effort, without blocking. */
  void publish(Bytes message) {
    if (!publishing.tryAcquire()) {
      warn("a message was dropped, because " + MAX_PUBLISHING + " are being published");
      return;
    }
    var unused =
        CompletableFuture.supplyAsync(() -> publisher.apply(message), ApiStages::runCallback)
            .thenCompose(Function.identity())
            .whenComplete(
                (done, failure) -> {
                  publishing.release();
                  if (failure != null && !closed) {
                    warn("a message was not published: " + ApiStages.cause(failure));
                  }
                });
  }

  void close() {
    closed = true;
    if (channel instanceof TopicChannel topic) {
      topic.owner.compareAndSet(this, null);
    }
    Optional.ofNullable(subscriber).ifPresent(UnboundedSubscriber::cancel);
  }

  private void warn(String problem) {
    if (failureLog.isDue()) {
      LOG.warn("channel {}: {}", route.channel(), problem);
    }
  }
}
