package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.SwarmException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Validates the signed messages of one remote author, and publishes them. Calls must not overlap.
 */
public final class Rebroadcaster {
  /** The limit for the validator, and for the wait for room in the publish queue. */
  private static final long TIMEOUT_MS = 10_000;

  static final String ONLY_SIGNED =
      "an uplink carries only signed messages: use the signature policy strict-sign for this topic";

  private final PubSub pubSub;

  private final PeerId author;
  private final MessageVerifier verifier = new MessageVerifier();

  /** Observes the copies of a message, also those that arrive after its publish has a result. */
  @FunctionalInterface
  public interface CopyObserver {
    /**
     * Reports a copy that a neighbour has acknowledged, or that was written to one that sends no
     * acknowledgements. Called in the router's actor, so it must neither block nor throw.
     */
    void onCopy(boolean acknowledged);
  }

  /** Creates an instance for an authenticated peer. */
  public Rebroadcaster(PubSub pubSub, PeerId author) {
    this.pubSub = pubSub;
    this.author = author;
  }

  /** Returns a message that its author may publish. Blocks while the topic's validator runs. */
  public GossipMessage check(Bytes encoded) throws PublishException {
    GossipMessage message;
    Bytes attributes;
    try {
      message = GossipMessage.decode(encoded).detached();
      attributes = DeviceEvents.attributesOf(message);
    } catch (MalformedException e) {
      throw new PublishException.Rejected("", "it is not a pubsub message: " + e.getMessage());
    }
    String topic = message.topic();
    if (!pubSub.settings().router().limits().peer().isTopicName(topic)) {
      throw new PublishException.Rejected("", "the name of the topic is empty or too long");
    }
    TopicConfig config = pubSub.publishConfig(topic);
    String refusal = refusalOf(pubSub.authorizer(), config, author, message);
    refusal = refusal == null ? DeviceEvents.refusalOf(attributes) : refusal;
    if (refusal != null) {
      throw new PublishException.Rejected(topic, refusal);
    }
    Bytes id = config.idOf(message);
    if (id == null || !verifier.verify(message)) {
      throw new PublishException.Rejected(topic, "its id or signature is invalid");
    }
    if (!pubSub.rebroadcasts.useTopic(author, topic, pubSub.tools.clock().nowMs())) {
      throw new PublishException.Rejected(
          topic,
          "a device may use at most " + Rebroadcasts.MAX_TOPICS_PER_AUTHOR + " topics per minute");
    }
    ValidationResult validated = validate(id, message);
    if (validated == null) {
      throw new PublishException.Unconfirmed("the topic's validator failed");
    }
    if (validated != ValidationResult.ACCEPT) {
      throw new PublishException.Rejected(topic, "the topic's validator has not accepted it");
    }
    return message;
  }

  /**
   * Publishes a {@linkplain #check checked} message unchanged. Blocks until it is queued, so
   * consecutive messages keep their order.
   *
   * @return fails with {@link PublishException}
   */
  public CompletionStage<PublishResult> publish(GossipMessage message, CopyObserver observer) {
    String topic = message.topic();
    Bytes id = message.id(MessageIdFunction.ORIGIN);
    if (!pubSub.rebroadcasts.observe(id, Objects.requireNonNull(message.signature()), observer)) {
      return CompletableFuture.failedFuture(
          new PublishException.Rejected(topic, "another message has the same sequence number"));
    }
    CompletionStage<PublishResult> result =
        enqueue(() -> pubSub.publishQueue.publish(message, TIMEOUT_MS));
    return isSubscribed(topic, true)
        ? result.thenApply(published -> withSelf(published, true))
        : result;
  }

  /**
   * Publishes the event that {@linkplain DeviceEvents#carry carries} a message in this peer's
   * stream, like {@link #publish}.
   */
  public CompletionStage<PublishResult> publishCarried(String topic, Batch.Entry event) {
    boolean isSubscribed = isSubscribed(topic, false);
    if (!isSubscribed && pubSub.state(topic).peers().isEmpty()) {
      // The device keeps the event, so holding it for a first subscriber would only repeat it.
      return CompletableFuture.completedFuture(
          new PublishResult(topic, Bytes.EMPTY, List.of(), List.of(), List.of()));
    }
    BatchPublisher batches = pubSub.batches();
    CompletionStage<PublishResult> result =
        enqueue(
            () -> batches.offRouter(batches.publish(topic, event, Bytes.EMPTY, TIMEOUT_MS, false)));
    return isSubscribed ? result.thenApply(published -> withSelf(published, false)) : result;
  }

  /**
   * Returns whether the router passes the plain messages, or else the events, of a topic to a
   * subscriber of this peer.
   */
  private boolean isSubscribed(String topic, boolean isPlain) {
    PlainInterest interest = PlainInterest.of(pubSub, topic);
    // The router may not have applied a join yet, but does so before it takes the next publish.
    return pubSub.topics.desired(topic).joined()
        && interest != PlainInterest.NONE
        && !(isPlain && interest == PlainInterest.IGNORED);
  }

  /** Counts this peer as the recipient if it is the only subscriber. */
  private PublishResult withSelf(PublishResult result, boolean isPlain) {
    return result.acknowledged().isEmpty()
            && result.sent().isEmpty()
            && isSubscribed(result.topic(), isPlain)
        ? new PublishResult(result.topic(), result.id(), List.of(pubSub.self), List.of(), List.of())
        : result;
  }

  /**
   * What the router rejects depends on this peer's state, so another uplink server may still accept
   * it.
   */
  private CompletionStage<PublishResult> enqueue(Supplier<CompletionStage<PublishResult>> publish) {
    Semaphore permits = pubSub.rebroadcasts.queuePermits;
    try {
      if (!permits.tryAcquire(TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
        return unconfirmed("the uplink server's publish queue is full");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return unconfirmed("the uplink server was interrupted");
    }
    return publish
        .get()
        .whenComplete((result, failure) -> permits.release())
        .exceptionallyCompose(
            failure ->
                SwarmException.causeOf(failure) instanceof PublishException.Rejected rejected
                    ? unconfirmed(rejected.reason())
                    : CompletableFuture.failedFuture(failure));
  }

  /**
   * Returns why a message may not pass the uplink of a peer, or null if it may. The signature is
   * not verified.
   */
  static @Nullable String refusalOf(
      Authorizer authorizer, TopicConfig config, PeerId sender, GossipMessage message) {
    if (config.policy() != SignaturePolicy.STRICT_SIGN || !config.policy().allows(message)) {
      return ONLY_SIGNED;
    }
    if (!config.messageId().equals(MessageIdFunction.ORIGIN)) {
      return "an uplink identifies messages by author and sequence number: use the default message"
          + " id for this topic";
    }
    return sender.bytes().equals(message.from())
        ? config.refusalOf(authorizer, message.topic(), sender, message.data().size())
        : "an uplink carries only the messages of its own peer";
  }

  /**
   * Returns null if the validator has failed or timed out. Another uplink server may then still
   * accept the message.
   */
  private @Nullable ValidationResult validate(Bytes id, GossipMessage message) {
    PubSub.TopicValidator validator = pubSub.topics.get(message.topic()).validator;
    if (validator == null) {
      return ValidationResult.ACCEPT;
    }
    var request = new GossipsubEvent.Validate(0, id, message, author, false, true);
    return CompletableFuture.supplyAsync(() -> validator.validate(request), pubSub.executor)
        .thenCompose(result -> result)
        .orTimeout(TIMEOUT_MS, TimeUnit.MILLISECONDS)
        .exceptionally(
            failure -> {
              pubSub.tools.counters().count("validator.failed");
              pubSub
                  .tools
                  .log()
                  .warn(
                      "validator.failed",
                      author,
                      () ->
                          "the validator of "
                              + message.topic()
                              + " failed for a message of an uplink: "
                              + failure);
              return null;
            })
        .join();
  }

  private static CompletionStage<PublishResult> unconfirmed(String reason) {
    return CompletableFuture.failedFuture(new PublishException.Unconfirmed(reason));
  }
}
