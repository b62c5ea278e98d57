package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.persona.core.SignedOffer;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A channel on a gossipsub topic, which follows the persona from one transport identity to the
 * next.
 */
final class TopicChannel implements Channel {
  private static final TopicRules RULES = TopicRules.unsigned().withMaxBytes(SignedOffer.MAX_BYTES);
  private static final Buffer BUFFER = Buffer.of(Overflow.DROP_OLDEST).withoutOwn();

  /** Identifies the running persona that uses this channel, or holds null. */
  final AtomicReference<@Nullable Object> owner = new AtomicReference<>();

  private final String topicName;
  private final List<String> seeds;
  private volatile @Nullable Topic topic;

  TopicChannel(String topicName, List<String> seeds) {
    this.topicName = topicName;
    this.seeds = seeds;
  }

  List<String> seeds() {
    return seeds;
  }

  /**
   * Joins the topic with a peer, which also publishes from now on. The receiver gets each message
   * with the neighbour that sent it.
   */
  Registration attach(Peer peer, BiConsumer<PeerId, Bytes> receiver) {
    Topic joined = peer.topic(topicName, RULES).live();
    topic = joined;
    Subscription subscription =
        joined.subscribe(
            BUFFER,
            new UnboundedSubscriber<Received>(
                received -> {
                  if (received instanceof TopicMessage message) {
                    receiver.accept(message.from(), message.data());
                  }
                },
                cause -> {}));
    return subscription::close;
  }

  @Override
  public String name() {
    return "topic/" + topicName;
  }

  @Override
  public CompletionStage<Void> publish(Bytes message) {
    return attached().publish(message).thenAccept(handed -> {});
  }

  /** Returns the messages that reach the current transport identity, until it is replaced. */
  @Override
  public Flow.Publisher<Bytes> messages() {
    Topic joined = attached();
    return subscriber -> {
      var unused = joined.subscribe(BUFFER, new Payloads(subscriber));
    };
  }

  private Topic attached() {
    Topic joined = topic;
    if (joined == null) {
      throw new KaikuException.Misconfigured(
          "channel",
          "no persona has joined the topic " + topicName,
          "pass the channel itself to PersonaBuilder.channel");
    }
    return joined;
  }

  /** Passes on the payloads of a topic, and skips the reports of missed messages. */
  private static final class Payloads implements Flow.Subscriber<Received> {
    private final Flow.Subscriber<? super Bytes> downstream;
    private Flow.@Nullable Subscription subscription;

    Payloads(Flow.Subscriber<? super Bytes> downstream) {
      this.downstream = downstream;
    }

    @Override
    public void onSubscribe(Flow.Subscription upstream) {
      subscription = upstream;
      downstream.onSubscribe(upstream);
    }

    @Override
    public void onNext(Received received) {
      if (received instanceof TopicMessage message) {
        downstream.onNext(message.data());
      } else {
        Objects.requireNonNull(subscription).request(1);
      }
    }

    @Override
    public void onError(Throwable cause) {
      downstream.onError(cause);
    }

    @Override
    public void onComplete() {
      downstream.onComplete();
    }
  }
}
