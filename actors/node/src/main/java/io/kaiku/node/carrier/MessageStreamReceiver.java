package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Tools;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads one long-lived inbound substream from each peer, on behalf of a {@link LinkCarrier}.
 * Thread-safe.
 *
 * <p>A newer substream replaces the active one only when its first message arrives, because until
 * then it may just be a probe for whether we support the protocol.
 */
final class MessageStreamReceiver<M> implements Consumer<Substream> {

  /** The number of malformed messages after which a peer is disconnected. */
  private static final int MAX_VIOLATIONS = 3;

  private static final int MAX_TRACKED_VIOLATORS = 4_096;
  private static final int MAX_ACKS_PER_WRITE = 1_024;

  private final LinkCodec<M> codec;
  private final boolean acceptsCompressed;
  private final Carrier.Host<M> host;
  private final Consumer<Connection> onOpened;
  private final Tools tools;
  private final ByteBudget budget;
  private final Map<PeerId, Receiver> active = new ConcurrentHashMap<>();

  /** For each peer, the newer substream that has not delivered a message yet. */
  private final Map<PeerId, Receiver> standby = new ConcurrentHashMap<>();

  /**
   * The number of malformed messages from each peer. The map has a size limit, because {@link
   * #forget} is not called for a peer that disconnects before its PeerUp.
   */
  private final Map<PeerId, Integer> violations =
      Collections.synchronizedMap(
          new LinkedHashMap<>() {
            @Override
            protected boolean removeEldestEntry(Map.Entry<PeerId, Integer> eldest) {
              return size() > MAX_TRACKED_VIOLATORS;
            }
          });

  /** The peers for which a call of {@link #onOpened} is waiting in the mailbox. */
  private final Set<PeerId> notified = ConcurrentHashMap.newKeySet();

  private volatile LinkConfig config;
  private volatile boolean stopped;

  /**
   * Creates a receiver without substreams.
   *
   * @param onOpened runs in the actor with the connection on which a peer has opened a substream
   */
  MessageStreamReceiver(
      LinkConfig config,
      LinkCodec<M> codec,
      boolean acceptsCompressed,
      Carrier.Host<M> host,
      Consumer<Connection> onOpened) {
    this.config = config;
    this.codec = codec;
    this.acceptsCompressed = acceptsCompressed;
    this.host = host;
    this.onOpened = onOpened;
    this.tools = host.context().tools();
    this.budget = new ByteBudget(config.maxInboundBytes());
  }

  @Override
  public void accept(Substream substream) {
    Receiver receiver = new Receiver(substream);
    if (active.putIfAbsent(receiver.peer, receiver) != null) {
      supplant(standby.put(receiver.peer, receiver));
    }
    if (stopped) {
      receiver.reset(ErrorCode.NO_ERROR);
      return;
    }
    notifyOpened(substream.connection());
    receiver.ackWriter.start();
    substream.inbound().subscribe(receiver.reader);
  }

  /** Applies larger size limits, also to substreams that are already open. */
  void resize(LinkConfig larger) {
    budget.resize(larger.maxInboundBytes());
    config = larger;
  }

  private void supplant(@Nullable Receiver previous) {
    if (previous != null) {
      tools.counters().count("link.inbound_replaced");
      previous.reset(ErrorCode.SUPPLANTED);
    }
  }

  /** Clears the violations of a peer that is down. */
  void forget(PeerId peer) {
    violations.remove(peer);
  }

  /**
   * Notifies the actor of a new substream, with at most one mailbox entry per peer however many
   * substreams it opens.
   */
  private void notifyOpened(Connection connection) {
    PeerId peer = connection.remotePeer();
    if (notified.add(peer)) {
      host.step(
          () -> {
            notified.remove(peer);
            onOpened.accept(connection);
          });
    }
  }

  /** Returns an action that resets the substreams that a peer has open now, and no later ones. */
  Runnable resetterOf(PeerId peer) {
    // Clear the pending-notification flag, so that a substream that opens later queues a new
    // notification behind the task that the caller is about to submit to the actor.
    notified.remove(peer);
    List<Receiver> current = receiversOf(peer);
    return () -> current.forEach(receiver -> receiver.reset(ErrorCode.NO_ERROR));
  }

  /** Runs an action once the current substreams of a peer have been read to their end. */
  void whenDrained(PeerId peer, Runnable action) {
    var unused =
        CompletableFuture.allOf(
                receiversOf(peer).stream()
                    .map(receiver -> receiver.drained)
                    .toArray(CompletableFuture[]::new))
            .thenRun(action);
  }

  void stop() {
    stopped = true;
    active.values().forEach(receiver -> receiver.reset(ErrorCode.NO_ERROR));
    standby.values().forEach(receiver -> receiver.reset(ErrorCode.NO_ERROR));
  }

  private List<Receiver> receiversOf(PeerId peer) {
    return Stream.of(active.get(peer), standby.get(peer)).filter(Objects::nonNull).toList();
  }

  /** Decodes the messages of one inbound substream. */
  private final class Receiver implements FrameReader.Sink {
    final PeerId peer;
    final Substream substream;
    final FrameReader reader;

    /** Writes acknowledgements if the protocol has them, and closes our side of the substream. */
    final FrameWriter ackWriter;

    final AtomicInteger pendingAcks = new AtomicInteger();
    final CompletableFuture<Void> drained = new CompletableFuture<>();

    Receiver(Substream substream) {
      this.substream = substream;
      this.peer = substream.connection().remotePeer();
      this.reader =
          new FrameReader(config.inbound(), () -> config.inbound().maxFrameBytes(), budget, this);
      this.ackWriter = new FrameWriter(substream.outbound(), this::pollAcks);
    }

    private @Nullable Bytes pollAcks() {
      int count = Math.min(pendingAcks.get(), MAX_ACKS_PER_WRITE);
      pendingAcks.addAndGet(-count);
      if (count == 0) {
        return null;
      }
      byte[] acks = new byte[count];
      Arrays.fill(acks, acceptsCompressed ? LinkCompression.ACCEPTED : 0);
      return Bytes.wrap(acks);
    }

    @Override
    public void onFrame(Bytes message) {
      int size = message.size();
      if (standby.remove(peer, this)) {
        supplant(active.put(peer, this));
      }
      if (size == 0 && LinkCarrier.hasAcks(substream.protocol())) {
        // The acknowledgement request passes through the actor's mailbox, so the state machine has
        // received all earlier messages before they are acknowledged.
        LoopAffinity.pass(codec, substream.connection(), 0, () -> host.step(this::acknowledge));
        return;
      }
      if (acceptsCompressed
          && LinkCarrier.hasAcks(substream.protocol())
          && ZstdFrames.isCompressed(message)) {
        onCompressed(message);
      } else {
        onMessage(message);
      }
    }

    private void acknowledge() {
      reader.release(0);
      pendingAcks.incrementAndGet();
      ackWriter.wake();
    }

    /** Charges the original size to the credit and the budget before it is allocated. */
    private void onCompressed(Bytes message) {
      int charged = message.size();
      try {
        int size = ZstdFrames.originalSize(message, config.inbound().maxFrameBytes());
        reader.grow(size - charged);
        charged = size;
        onMessage(ZstdFrames.decompress(message, size));
      } catch (MalformedException | ByteBudget.ExhaustedException e) {
        reader.cancel();
        reader.release(charged);
        onError(e);
      }
    }

    private void onMessage(Bytes message) {
      int size = message.size();
      try {
        M decoded = codec.decode(peer, substream.protocol(), message);
        if (decoded == null) {
          reader.release(size);
        } else {
          LoopAffinity.pass(
              codec,
              substream.connection(),
              size,
              () -> host.received(peer, decoded, () -> reader.release(size)));
        }
      } catch (MalformedException malformed) {
        reader.release(size);
        onViolation(malformed);
      }
    }

    @Override
    public void onComplete() {
      unregister();
      ackWriter.finish();
    }

    @Override
    public void onError(Throwable cause) {
      unregister();
      if (cause instanceof MalformedException malformed) {
        onViolation(malformed);
      } else if (cause instanceof ByteBudget.ExhaustedException) {
        tools.counters().count("link.inbound_budget");
        tools.log().note("link.inbound_budget", peer, cause::getMessage);
        substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      }
    }

    private void unregister() {
      active.remove(peer, this);
      standby.remove(peer, this);
      drained.complete(null);
    }

    void reset(ErrorCode code) {
      unregister();
      reader.cancel();
      substream.reset(code);
    }

    /**
     * Resets the substream. A protocol violation is reported to the actor only until the peer has
     * reached the limit at which it is disconnected.
     */
    private void onViolation(MalformedException malformed) {
      tools.counters().count("link.malformed");
      tools.log().note("link.malformed", peer, malformed::getMessage);
      reset(ErrorCode.PROTOCOL_VIOLATION);
      int count = violations.merge(peer, 1, Integer::sum);
      if (count <= MAX_VIOLATIONS) {
        host.violated(peer, malformed);
      }
      if (count == MAX_VIOLATIONS) {
        String detail = MAX_VIOLATIONS + " malformed messages on " + substream.protocol();
        host.context().swarm().disconnect(peer, new Reason(ErrorCode.PROTOCOL_VIOLATION, detail));
      }
    }
  }
}
