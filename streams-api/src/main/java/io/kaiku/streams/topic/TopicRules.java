package io.kaiku.streams.topic;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The options of a topic: its signature policy, message IDs, size limit, validator and access
 * lists. Immutable. All peers of a topic must agree on everything except the validator.
 *
 * <pre>{@code
 * TopicRules rules =
 *     TopicRules.signed()
 *         .withMaxBytes(4096)
 *         .withValidator(
 *             message ->
 *                 CompletableFuture.completedStage(
 *                     message.data().isEmpty() ? Verdict.REJECT : Verdict.ACCEPT));
 * Topic orders = peer.topic("orders", rules);
 * }</pre>
 *
 * <p>Settings under {@code kaiku.streams.topics} override these rules, each access list separately.
 * The lists also protect the durable form of the topic. A keeper enforces the lists of its own
 * process, and after a restart the last ones that it had, until the topic is given rules again.
 */
public final class TopicRules {

  private final TopicConfig config;
  private final Optional<Validator> validator;
  private final Config settings;

  private TopicRules(TopicConfig config, Optional<Validator> validator, Config settings) {
    this.settings = settings;
    this.config = config;
    this.validator = validator;
  }

  /**
   * Returns rules under which the author signs each message, and its ID is the author and a
   * sequence number (libp2p's {@code StrictSign}). This is the default.
   */
  public static TopicRules signed() {
    return new TopicRules(TopicConfig.signed(), Optional.empty(), ConfigFactory.empty());
  }

  /**
   * Returns rules under which messages have no author or signature (libp2p's {@code StrictNoSign}).
   * The ID is the SHA-256 of the payload, so equal payloads are duplicates.
   */
  public static TopicRules unsigned() {
    return new TopicRules(TopicConfig.unsigned(), Optional.empty(), ConfigFactory.empty());
  }

  /**
   * Returns rules under which messages name their author but are not signed. This saves CPU time,
   * but any member can impersonate any other. It requires a network key or a members file, and
   * cannot be combined with {@link #withPublishers}.
   */
  public static TopicRules hopByHop() {
    return new TopicRules(
        TopicConfig.signed().withPolicy(SignaturePolicy.HOP_BY_HOP),
        Optional.empty(),
        ConfigFactory.empty());
  }

  /**
   * Returns a copy with overrides for keys of {@code kaiku.gossipsub.topic}, such as {@code
   * "max-pending = 100, score.weight = 2"}.
   *
   * @throws KaikuException.Misconfigured if the text is not valid HOCON
   */
  public TopicRules withSettings(String hocon) {
    try {
      return new TopicRules(
          config, validator, ConfigFactory.parseString(hocon).withFallback(settings));
    } catch (ConfigException e) {
      throw new KaikuException.Misconfigured("settings", e);
    }
  }

  /** Returns a copy with a custom message ID function. */
  public TopicRules withIdentity(MessageIdentity identity) {
    return new TopicRules(
        config.withMessageId(
            message ->
                identity.of(
                    Optional.ofNullable(message.from()),
                    Optional.ofNullable(message.seqno()),
                    message.data())),
        validator,
        settings);
  }

  /**
   * Returns these rules with another limit for the payload, in bytes. The peer's RPC size limit
   * grows to match, unless {@code kaiku.gossipsub.limits.max-rpc-bytes} differs from its default.
   * Other libp2p implementations need their own limit raised to receive more than 1 MiB.
   */
  public TopicRules withMaxBytes(int bytes) {
    try {
      return new TopicRules(config.withMaxDataBytes(bytes), validator, settings);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured("maxBytes", e);
    }
  }

  /**
   * Returns a copy with a validator, which decides whether each message is delivered and forwarded.
   */
  public TopicRules withValidator(Validator newValidator) {
    return new TopicRules(config, Optional.of(newValidator), settings);
  }

  /**
   * Returns a copy that accepts messages only from these authors. All peers of the topic should use
   * the same list.
   *
   * @throws KaikuException.Misconfigured if these rules do not sign messages
   */
  public TopicRules withPublishers(Set<PeerId> publishers) {
    return with("publishers", () -> config.access().withPublishers(publishers));
  }

  /**
   * Returns a copy that sends messages only to these peers. This peer announces its subscription
   * only to them and to the listed publishers. All peers of the topic should use the same list,
   * which must include themselves.
   */
  public TopicRules withSubscribers(Set<PeerId> subscribers) {
    return with("subscribers", () -> config.access().withSubscribers(subscribers));
  }

  private TopicRules with(String setting, Supplier<TopicAccess> access) {
    try {
      return new TopicRules(config.withAccess(access.get()), validator, settings);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(setting, e);
    }
  }

  /** Returns whether both rules have equal options and the same validator. */
  boolean isSameAs(TopicRules other) {
    return config.equals(other.config)
        && validator.equals(other.validator)
        && settings.equals(other.settings);
  }

  Config settings() {
    return settings;
  }

  TopicConfig config() {
    return config;
  }

  Optional<Validator> validator() {
    return validator;
  }
}
