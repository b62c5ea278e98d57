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

/** What all peers of a topic must agree on, and who judges its messages here. */
public final class TopicRules {

  private final TopicConfig config;
  private final Optional<Validator> validator;
  private final Config settings;

  private TopicRules(TopicConfig config, Optional<Validator> validator, Config settings) {
    this.settings = settings;
    this.config = config;
    this.validator = validator;
  }

  /** Each message is signed by its author and identified by author and number (StrictSign). */
  public static TopicRules signed() {
    return new TopicRules(TopicConfig.signed(), Optional.empty(), ConfigFactory.empty());
  }

  /**
   * No message says who wrote it; it is identified by the SHA-256 of its payload (StrictNoSign).
   */
  public static TopicRules unsigned() {
    return new TopicRules(TopicConfig.unsigned(), Optional.empty(), ConfigFactory.empty());
  }

  /**
   * Each message names its author, and nobody signs or verifies it: any member can write in the
   * name of any other. Refused unless the network has a key or a list of members, and together with
   * {@link #withPublishers}.
   */
  public static TopicRules hopByHop() {
    return new TopicRules(
        TopicConfig.signed().withPolicy(SignaturePolicy.HOP_BY_HOP),
        Optional.empty(),
        ConfigFactory.empty());
  }

  /**
   * These rules with keys of {@code kaiku.gossipsub.topic}, such as {@code "max-pending = 100,
   * score.weight = 2"}.
   */
  public TopicRules withSettings(String hocon) {
    try {
      return new TopicRules(
          config, validator, ConfigFactory.parseString(hocon).withFallback(settings));
    } catch (ConfigException e) {
      throw new KaikuException.Misconfigured("settings", e);
    }
  }

  /** These rules with another identity of messages. */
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

  /** These rules with a validator. */
  public TopicRules withValidator(Validator judge) {
    return new TopicRules(config, Optional.of(judge), settings);
  }

  /**
   * These rules with only certain publishers: what others have written is not taken. Messages must
   * be signed. All peers of the topic should name the same.
   */
  public TopicRules withPublishers(Set<PeerId> publishers) {
    return with("publishers", () -> config.access().withPublishers(publishers));
  }

  /**
   * These rules with only certain subscribers: others are not sent messages, and of all peers only
   * subscribers and named publishers are told that this one subscribes. All peers of the topic
   * should name the same, themselves included.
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

  /** Whether nobody can tell these rules from others. */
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
