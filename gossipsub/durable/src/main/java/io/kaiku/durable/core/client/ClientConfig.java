package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * What every client of a durable topic needs.
 *
 * @param id identifies the client among those of its peer; positive, and new at each start
 * @param seeds returns some keepers of the topic, from which the client learns the others
 * @param clock converts the monotonic time of a step into the time of day
 * @param mailboxKey returns the {@link Definition#key} of a subscription that the client creates
 */
public record ClientConfig(
    String topic,
    long id,
    String dataCentre,
    Supplier<List<PeerId>> seeds,
    Predicate<GossipMessage> isSigned,
    LongUnaryOperator clock,
    Supplier<Bytes> mailboxKey) {
  /** Checks the name of the topic. */
  public ClientConfig {
    if (!DurableMessage.fitsText(topic)) {
      throw new IllegalArgumentException(
          "the name of a durable topic can have at most "
              + DurableMessage.MAX_TEXT_BYTES
              + " bytes");
    }
  }
}
