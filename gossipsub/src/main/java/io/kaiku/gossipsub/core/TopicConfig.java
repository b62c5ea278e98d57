package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a topic. All its peers must agree on the signature policy and the message id
 * function.
 *
 * @param policy whether messages name their author and are signed
 * @param messageId computes the id of a message
 * @param validated whether the application validates messages before delivery and forwarding
 * @param maxDataBytes the largest payload, for published and received messages
 * @param access the allow-lists
 * @param maxPending the most messages of the topic that may await validation
 * @param score the score parameters; null for the defaults
 * @param partial whether partial messages are enabled
 * @param ordered whether the topic has event streams, if the other options allow it
 * @param compressed whether its events are compressed on their way to other data centres
 */
public record TopicConfig(
    SignaturePolicy policy,
    MessageIdFunction messageId,
    boolean validated,
    int maxDataBytes,
    TopicAccess access,
    int maxPending,
    ScoreParams.@Nullable TopicScoreParams score,
    boolean partial,
    boolean ordered,
    boolean compressed) {

  /** Why an unsigned topic is refused. */
  public static final String NEEDS_SIGNATURES =
      "the policy does not let every service publish on the topic, and only a signature shows which"
          + " one has";

  /** The remedy for {@link #NEEDS_SIGNATURES}. */
  public static final String USE_SIGNATURES = "use the signature-policy strict-sign";

  /**
   * The default payload limit. It leaves room for the other fields in an RPC of 1 MiB, the limit of
   * go-libp2p and jvm-libp2p.
   */
  public static final int DEFAULT_MAX_DATA_BYTES = 1024 * 1024 - 4096;

  public TopicConfig {
    GossipsubConfig.require(maxPending >= 1, "1 <= maxPending", maxPending);
    GossipsubConfig.require(
        maxDataBytes >= 1 && maxDataBytes <= 64 * 1024 * 1024,
        "1 <= maxDataBytes <= 64 MiB",
        maxDataBytes);
    GossipsubConfig.require(
        policy == SignaturePolicy.STRICT_SIGN || access.publishers() == null,
        "signed messages for a publisher allow-list",
        policy);
  }

  /**
   * Returns the default of all implementations: signed messages, identified by author and sequence
   * number.
   */
  public static TopicConfig signed() {
    return new TopicConfig(
        SignaturePolicy.STRICT_SIGN,
        MessageIdFunction.ORIGIN,
        false,
        DEFAULT_MAX_DATA_BYTES,
        TopicAccess.OPEN,
        Integer.MAX_VALUE,
        null,
        false,
        true,
        true);
  }

  /** Returns a configuration for unsigned messages, identified by the SHA-256 of their payload. */
  public static TopicConfig unsigned() {
    return signed()
        .withPolicy(SignaturePolicy.STRICT_NO_SIGN)
        .withMessageId(MessageIdFunction.CONTENT);
  }

  public TopicConfig withMessageId(MessageIdFunction messageId) {
    return with(draft -> draft.messageId = messageId);
  }

  public TopicConfig withValidation(boolean validated) {
    return with(draft -> draft.validated = validated);
  }

  public TopicConfig withMaxDataBytes(int maxDataBytes) {
    return with(draft -> draft.maxDataBytes = maxDataBytes);
  }

  public TopicConfig withAccess(TopicAccess access) {
    return with(draft -> draft.access = access);
  }

  public TopicConfig withPolicy(SignaturePolicy policy) {
    return with(draft -> draft.policy = policy);
  }

  public TopicConfig withMaxPending(int maxPending) {
    return with(draft -> draft.maxPending = maxPending);
  }

  public TopicConfig withScore(ScoreParams.TopicScoreParams score) {
    return with(draft -> draft.score = score);
  }

  public TopicConfig withPartial(boolean partial) {
    return with(draft -> draft.partial = partial);
  }

  public TopicConfig withOrdered(boolean ordered) {
    return with(draft -> draft.ordered = ordered);
  }

  public TopicConfig withCompression(boolean compressed) {
    return with(draft -> draft.compressed = compressed);
  }

  private TopicConfig with(Consumer<Draft> change) {
    var draft = new Draft();
    change.accept(draft);
    return draft.build();
  }

  /** A mutable copy. */
  private final class Draft {
    SignaturePolicy policy = policy();
    MessageIdFunction messageId = messageId();
    boolean validated = validated();
    int maxDataBytes = maxDataBytes();
    TopicAccess access = access();
    int maxPending = maxPending();
    ScoreParams.@Nullable TopicScoreParams score = score();
    boolean partial = partial();
    boolean ordered = ordered();
    boolean compressed = compressed();

    TopicConfig build() {
      return new TopicConfig(
          policy,
          messageId,
          validated,
          maxDataBytes,
          access,
          maxPending,
          score,
          partial,
          ordered,
          compressed);
    }
  }

  public boolean hasBuiltInIds() {
    return messageId.equals(MessageIdFunction.ORIGIN)
        || messageId.equals(MessageIdFunction.CONTENT);
  }

  /** Returns whether the topic can carry batches, which need an author and the standard id. */
  boolean allowsBatches() {
    return ordered
        && policy != SignaturePolicy.STRICT_NO_SIGN
        && messageId.equals(MessageIdFunction.ORIGIN);
  }

  /** Returns whether this peer publishes the topic's events in batches. */
  public boolean publishesBatches() {
    return !partial && allowsBatches();
  }

  /** Returns the rule because of which {@link #publishesBatches} is false, for an error message. */
  public String whyNoBatches() {
    if (policy == SignaturePolicy.STRICT_NO_SIGN) {
      return "the topic is unsigned";
    }
    if (!messageId.equals(MessageIdFunction.ORIGIN)) {
      return "the topic has its own message IDs";
    }
    return partial ? "the topic uses partial messages" : "the topic has the setting ordered = off";
  }

  /**
   * Returns why a peer may not publish an event of this size, with the remedy, or null if it may.
   */
  public @Nullable String refusalOf(
      Authorizer authorizer, String topic, PeerId publisher, int eventBytes) {
    if (eventBytes > maxDataBytes) {
      return "the payload has "
          + eventBytes
          + " bytes, but the topic allows "
          + maxDataBytes
          + ": split it or raise max-data-bytes";
    }
    Denial denial = access.checkPublisher(authorizer, topic, publisher);
    if (denial == null) {
      return hasKnownAuthors(authorizer, topic) ? null : NEEDS_SIGNATURES + ": " + USE_SIGNATURES;
    }
    return denial.kind() == Denial.Kind.UNLISTED
        ? "this peer is not among the publishers of the topic: add " + publisher + " at all peers"
        : denial.text();
  }

  /** Returns whether a signature shows the author of an event, or the policy need not know it. */
  public boolean hasKnownAuthors(Authorizer authorizer, String topic) {
    return policy == SignaturePolicy.STRICT_SIGN
        || authorizer.allowsEveryone(new Permission(Right.PUBLISH, topic));
  }

  /** Returns the id of a message, or null if the id function fails or returns an invalid id. */
  public @Nullable Bytes idOf(GossipMessage message) {
    try {
      Bytes id = message.id(messageId);
      return id.isEmpty() || id.size() > GossipsubConfig.RouterLimits.MAX_ID_BYTES ? null : id;
    } catch (RuntimeException e) {
      return null;
    }
  }
}
