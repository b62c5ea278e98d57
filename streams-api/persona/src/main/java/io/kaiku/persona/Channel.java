package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/**
 * A public medium on which personas exchange offers and sealed messages, such as a topic or a
 * ledger. It need not be trusted, and may lose, repeat, reorder and delay messages. They have at
 * most 4,096 bytes.
 */
public interface Channel {
  /**
   * Returns a channel on an unsigned gossipsub topic. The persona that is built with it joins the
   * topic with its transport identity, so an instance serves one persona, and cannot be wrapped.
   *
   * @param seeds public peers that have joined the topic, as for {@code PeerBuilder.seeds}. They
   *     see the persona's IP address, and what it publishes
   */
  static Channel topic(String name, String... seeds) {
    return new TopicChannel(name, List.of(seeds));
  }

  /**
   * Returns a channel on a durable topic, where a request waits for a persona that is offline. It
   * cannot be wrapped. The topic must let every peer publish and read, and keep its events for
   * {@code wait}.
   *
   * @param wait how long a call waits for its answer, and how far back a persona reads when it
   *     starts; at most one day
   * @param keepers the addresses of the topic's keepers, which end in {@code /p2p/…}. They become
   *     seeds, and see what those of a {@link #topic} see
   * @throws io.kaiku.streams.KaikuException.Misconfigured if an argument is invalid
   */
  static Channel durable(String topic, Duration wait, String... keepers) {
    return new DurableChannel(topic, wait, List.of(keepers));
  }

  /**
   * Returns the name by which cards list this channel, of at most 64 bytes. All its users must
   * agree on it.
   */
  String name();

  /**
   * Returns the longest time that a delivery usually takes, from 50 ms to one minute. A call
   * retransmits after two of these delays, and fails after 16 of them or 16 s, whichever is longer.
   * The default is one second.
   */
  default Duration maxDelay() {
    return Duration.ofSeconds(1);
  }

  /**
   * Publishes a message. It is called on a virtual thread, and may block. A failure counts as a
   * loss.
   */
  CompletionStage<Void> publish(Bytes message);

  /**
   * Returns the messages that are published from now on, which may include the persona's own. If a
   * subscription ends, the persona subscribes again after five seconds.
   */
  Flow.Publisher<Bytes> messages();
}
