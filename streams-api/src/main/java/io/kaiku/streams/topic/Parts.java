package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.Serial;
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
 * The partial messages of a topic (an extension of gossipsub v1.3): peers tell one another which
 * parts of a large message they have, and send only those that are missing. The application is the
 * plug-in: it cuts, checks, remembers and passes on parts. Nothing here is signed, forwarded or
 * repaired. Thread-safe.
 */
public final class Parts implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Parts.class);
  private static final int MAX_GROUP_BYTES = 1_024;

  /** What may wait for the handler; beyond it parts are dropped, and logged. */
  private static final int MAX_WAITING_BYTES = 8 << 20;

  private static final int OVERHEAD_BYTES = 256;

  /**
   * What one peer tells another of a message.
   *
   * @param group names the whole message, in at most 1,024 bytes
   * @param data some of its parts; may be empty
   * @param metadata which parts the sender has and wants; may be empty
   */
  public record Part(Bytes group, Bytes data, Bytes metadata) {
    private int size() {
      return group.size() + data.size() + metadata.size();
    }
  }

  private final String topic;
  private final PubSub pubSub;
  private final BiConsumer<PeerId, Part> handler;
  private final Queue<Map.Entry<PeerId, Part>> waiting = new ConcurrentLinkedQueue<>();
  private final Semaphore room = new Semaphore(MAX_WAITING_BYTES);
  private final Serial serial = Serial.onVirtualThreads("kaiku-parts", this::drain);
  private final LogThrottle complaints = new LogThrottle();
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
    this.registration = exchange.apply(this::take);
  }

  /** The connected peers that exchange parts; {@link Topic#onPeers} tells when they change. */
  public List<PeerId> peers() {
    return pubSub.state(topic).partialPeers();
  }

  /**
   * Sends to one of {@link #peers}, at best effort.
   *
   * @return false if it is none of them, or 1,024 parts wait for the router
   * @throws KaikuException.PublishRefused if it is larger than a message of the topic may be
   */
  public boolean send(PeerId to, Part part) {
    int most = pubSub.topicConfig(topic).maxDataBytes();
    if (part.size() > most || part.group.size() > MAX_GROUP_BYTES) {
      throw new KaikuException.PublishRefused(
          topic,
          "a part has at most "
              + most
              + " bytes, its group "
              + MAX_GROUP_BYTES
              + ": cut it smaller");
    }
    return peers().contains(to)
        && pubSub.sendPart(to, new Extension.Partial(topic, part.group, part.data, part.metadata));
  }

  /** Whole messages are exchanged again. */
  @Override
  public void close() {
    registration.close();
  }

  private void take(PeerId from, Extension.Partial partial) {
    var part =
        new Part(partial.group().compact(), partial.data().compact(), partial.metadata().compact());
    if (room.tryAcquire(part.size() + OVERHEAD_BYTES)) {
      waiting.add(Map.entry(from, part));
      serial.wake();
    } else {
      complain("is too slow", null);
    }
  }

  private void drain() {
    for (var next = waiting.poll(); next != null; next = waiting.poll()) {
      room.release(next.getValue().size() + OVERHEAD_BYTES);
      try {
        handler.accept(next.getKey(), next.getValue());
      } catch (RuntimeException | Error thrown) {
        complain("has failed", thrown);
      }
      serial.afterCallback();
    }
  }

  private void complain(String what, @Nullable Throwable cause) {
    long count = complaints.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .setCause(cause)
          .log("the handler of parts of {} {}: {} are lost", topic, what, count);
    }
  }
}
