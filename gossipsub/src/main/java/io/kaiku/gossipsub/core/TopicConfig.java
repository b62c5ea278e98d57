package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * What all peers of a topic must agree on, and how we take its messages in.
 *
 * @param policy whether messages are signed, and by whom they are said to be
 * @param messageId what identifies a message
 * @param validated whether the application judges messages before they are delivered and forwarded
 * @param maxDataBytes most bytes of payload, in messages we publish and in those we take in
 * @param access who takes part
 * @param maxPending how many of its messages may wait for a verdict
 * @param score its weights; null: those of all topics
 * @param partial whether the application exchanges partial messages with the peers that do
 */
public record TopicConfig(
    SignaturePolicy policy,
    MessageIdFunction messageId,
    boolean validated,
    int maxDataBytes,
    TopicAccess access,
    int maxPending,
    ScoreParams.@Nullable TopicScoreParams score,
    boolean partial) {
  /** What leaves room for the other fields in an RPC of 1 MiB, which go and jvm-libp2p read. */
  public static final int DEFAULT_MAX_DATA_BYTES = 1024 * 1024 - 4096;

  public TopicConfig {
    GossipsubConfig.require(maxPending >= 1, "1 <= maxPending", maxPending);
    GossipsubConfig.require(
        maxDataBytes >= 1 && maxDataBytes <= 64 * 1024 * 1024,
        "1 <= maxDataBytes <= 64 MiB",
        maxDataBytes);
    GossipsubConfig.require(
        policy == SignaturePolicy.STRICT_SIGN || access.publishers() == null,
        "publishers can be told only where messages are signed",
        policy);
  }

  /** Signed messages, identified by author and number, as all implementations have by default. */
  public static TopicConfig signed() {
    return new TopicConfig(
        SignaturePolicy.STRICT_SIGN,
        MessageIdFunction.ORIGIN,
        false,
        DEFAULT_MAX_DATA_BYTES,
        TopicAccess.OPEN,
        Integer.MAX_VALUE,
        null,
        false);
  }

  /** Unsigned messages, identified by the SHA-256 of their payload. */
  public static TopicConfig unsigned() {
    return new TopicConfig(
        SignaturePolicy.STRICT_NO_SIGN,
        MessageIdFunction.CONTENT,
        false,
        DEFAULT_MAX_DATA_BYTES,
        TopicAccess.OPEN,
        Integer.MAX_VALUE,
        null,
        false);
  }

  public TopicConfig withMessageId(MessageIdFunction messageId) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withValidation(boolean validated) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withMaxDataBytes(int maxDataBytes) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withAccess(TopicAccess access) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withPolicy(SignaturePolicy policy) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withMaxPending(int maxPending) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withScore(ScoreParams.TopicScoreParams score) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  public TopicConfig withPartial(boolean partial) {
    return new TopicConfig(
        policy, messageId, validated, maxDataBytes, access, maxPending, score, partial);
  }

  /** The message's id in an array of its own; null if there is none, or none that is usable. */
  @Nullable Bytes idOf(GossipMessage message) {
    try {
      Bytes id = message.id(messageId);
      return id.isEmpty() || id.size() > GossipsubConfig.RouterLimits.MAX_ID_BYTES ? null : id;
    } catch (RuntimeException e) {
      return null;
    }
  }

  /** Whether a message has to leave the router before it may be delivered and forwarded. */
  boolean needsValidation() {
    return validated || policy == SignaturePolicy.STRICT_SIGN;
  }
}
