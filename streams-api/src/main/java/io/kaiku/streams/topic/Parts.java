package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An exchange of partial messages in a topic, an extension of gossipsub v1.3. Peers advertise which
 * parts of a large message they have, and send each other only the missing parts.
 *
 * <p>Kaiku only transports the parts. The application splits, validates, stores and forwards them;
 * they are not signed, forwarded or retransmitted automatically. Up to 8 MiB of parts are queued
 * for a slow handler, and further ones are dropped and logged. This class is thread-safe.
 *
 * @see Topic#exchangeParts
 */
public final class Parts implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Parts.class);
  private static final int MAX_GROUP_BYTES = 1_024;

  private static final int MAX_QUEUED_BYTES = 8 << 20;

  private static final int OVERHEAD_BYTES = 256;

  /**
   * A partial message.
   *
   * @param group the ID of the whole message, at most 1,024 bytes
   * @param data some of its parts; may be empty
   * @param metadata describes which parts the sender has and wants; may be empty
   */
  public record Part(Bytes group, Bytes data, Bytes metadata) {
    private int size() {
      return group.size() + data.size() + metadata.size();
    }
  }

  private final String topic;
  private final PubSub pubSub;
  private final BiConsumer<PeerId, Part> handler;
  private final Queue<Map.Entry<PeerId, Part>> queue = new ConcurrentLinkedQueue<>();
  private final Semaphore bufferPermits = new Semaphore(MAX_QUEUED_BYTES);
  private final SerialExecutor deliveryTask =
      SerialExecutor.onVirtualThreads("kaiku-parts", this::drain);
  private final LogThrottle lossLog = new LogThrottle();
  private final Registration registration;

  /**
   * Starts the exchange.
   *
   * @param exchange joins the topic and passes its partial messages to the given consumer
   */
  Parts(
      String topic,
      PubSub pubSub,
      BiConsumer<PeerId, Part> handler,
      Function<BiConsumer<PeerId, Extension.Partial>, Registration> exchange) {
    this.topic = topic;
    this.pubSub = pubSub;
    this.handler = handler;
    this.registration = exchange.apply(this::onPart);
  }

  /** Returns the connected peers that exchange parts. {@link Topic#onPeers} signals changes. */
  public List<PeerId> peers() {
    return pubSub.state(topic).partialPeers();
  }

  /**
   * Sends a part to one of the {@link #peers}, with best effort.
   *
   * @return false if the recipient is not one of them, or 1,024 parts are already queued for the
   *     router
   * @throws KaikuException.PublishRefused if the part exceeds the topic's maximum message size, or
   *     its group ID is too long
   */
  public boolean send(PeerId recipient, Part part) {
    int maxBytes = pubSub.topicConfig(topic).maxDataBytes();
    if (part.size() > maxBytes || part.group.size() > MAX_GROUP_BYTES) {
      throw new KaikuException.PublishRefused(
          topic,
          "send a smaller part: the limit is "
              + maxBytes
              + " bytes in total and "
              + MAX_GROUP_BYTES
              + " for the group ID");
    }
    return peers().contains(recipient)
        && pubSub.sendPart(
            recipient, new Extension.Partial(topic, part.group, part.data, part.metadata));
  }

  /** Ends the exchange, after which whole messages are exchanged again. Idempotent. */
  @Override
  public void close() {
    registration.close();
  }

  private void onPart(PeerId from, Extension.Partial partial) {
    var part =
        new Part(partial.group().compact(), partial.data().compact(), partial.metadata().compact());
    if (bufferPermits.tryAcquire(part.size() + OVERHEAD_BYTES)) {
      queue.add(Map.entry(from, part));
      deliveryTask.wake();
    } else {
      warnLost("is too slow", null);
    }
  }

  private void drain() {
    for (var next = queue.poll(); next != null; next = queue.poll()) {
      bufferPermits.release(next.getValue().size() + OVERHEAD_BYTES);
      try {
        handler.accept(next.getKey(), next.getValue());
      } catch (RuntimeException | Error thrown) {
        warnLost("threw", thrown);
      }
      deliveryTask.afterCallback();
    }
  }

  private void warnLost(String problem, @Nullable Throwable cause) {
    long count = lossLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .setCause(cause)
          .log(
              "the partial message handler of topic {} {}; {} parts were lost",
              topic,
              problem,
              count);
    }
  }
}
