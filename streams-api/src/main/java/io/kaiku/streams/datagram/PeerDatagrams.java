package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.AsyncPublisher;
import io.kaiku.streams.internal.flow.ByteStrings;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.flow.PublisherSource;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow.Publisher;
import java.util.concurrent.Flow.Subscriber;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.apache.pekko.Done;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A flow of unreliable datagrams to and from one remote peer, for data that is useful only while it
 * is fresh.
 *
 * <p>Datagrams may be lost or reordered. There is no back-pressure: a datagram that does not fit
 * into a buffer is dropped and {@linkplain #counts counted}. Over QUIC they are sent as QUIC
 * datagrams; other transports carry them in a substream.
 *
 * <pre>{@code
 * // Receiver
 * peer.acceptDatagrams(
 *     flow -> flow.source().runForeach(this::render, peer.system()), "/game/position/1.0.0");
 *
 * // Sender
 * peer.openDatagrams(remote, "/game/position/1.0.0").thenAccept(flow -> flow.send(position));
 * }</pre>
 *
 * <p>This class is thread-safe, and no method blocks.
 */
public final class PeerDatagrams implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerDatagrams.class);

  /**
   * The delay before the control substream is closed. Without it, the QUIC codec might send the
   * close before earlier datagrams.
   */
  private static final long FINISH_DELAY_MS = 50;

  /**
   * The time that datagrams in flight have to arrive after a close, before the control substream is
   * reset.
   */
  private static final long LINGER_MS = 2_000;

  /** The number of datagrams that a source prefetches. */
  private static final int READ_AHEAD = 2;

  private final ControlStream control;
  private final String protocol;
  private final Counters counters;
  private final Optional<Datagrams> nativeDatagrams;
  private final DatagramBuffer incoming = new DatagramBuffer(true, this::close);
  private final LongAdder sent = new LongAdder();
  private final LongAdder unsent = new LongAdder();
  private final LongAdder received = new LongAdder();
  private final LongAdder unread = new LongAdder();
  private final LogThrottle dropLog = new LogThrottle();
  private final CompletableFuture<Done> closed = new CompletableFuture<>();

  /** Selects the datagrams to drop when the reader is too slow. */
  public enum Excess {
    /** Drops the oldest buffered datagrams, so that the reader receives the newest. */
    DROP_OLDEST,
    /** Drops arriving datagrams until the buffer has room. */
    DROP_NEWEST
  }

  /**
   * The local counters of a flow. Datagrams lost in the network are not counted.
   *
   * @param sent the datagrams passed to the transport
   * @param unsent the datagrams dropped because the send buffer was full or the flow was closed
   * @param received the datagrams that arrived
   * @param unread the received datagrams that were dropped because the reader was too slow
   */
  public record Counts(long sent, long unsent, long received, long unread) {}

  PeerDatagrams(ControlStream control, String protocol, Counters counters) {
    this.control = control;
    this.protocol = protocol;
    this.counters = counters;
    this.nativeDatagrams = control.substream().datagrams();
    nativeDatagrams.ifPresent(path -> path.receive(this::onReceived));
    control.read(this::onReceived, incoming::complete);
    var unused = control.substream().closed().thenAccept(end -> close());
  }

  /** Returns the authenticated ID of the remote peer. */
  public PeerId peer() {
    return control.substream().connection().remotePeer();
  }

  /** Returns the application protocol of the flow. */
  public String protocol() {
    return protocol;
  }

  /**
   * Returns the size up to which a datagram takes the best way: about 1,100 bytes over QUIC, and 64
   * KiB otherwise. A larger one travels in a substream, where its loss delays the next large one.
   */
  public int largest() {
    return nativeDatagrams.map(Datagrams::largest).orElse(ControlStream.MAX_FRAME_BYTES);
  }

  /**
   * Sends a datagram, or drops it if the send buffer is full or the flow is closed.
   *
   * @throws KaikuException.DatagramTooLarge if it is larger than 64 KiB
   */
  public void send(ByteString datagram) {
    sendBytes(ByteStrings.toBytes(datagram));
  }

  void sendBytes(Bytes data) {
    int maxBytes = ControlStream.MAX_FRAME_BYTES;
    if (data.size() > maxBytes) {
      throw new KaikuException.DatagramTooLarge(data.size(), maxBytes);
    }
    sent.increment();
    if (closed.isDone()) {
      onUnsent();
    } else if (nativeDatagrams.isPresent() && data.size() <= largest()) {
      nativeDatagrams.get().send(data, this::onUnsent);
    } else if (!control.send(data)) {
      onUnsent();
    }
  }

  /**
   * Returns a sink that sends each element as a datagram, without back-pressure.
   *
   * <p>Completing the sink completes the remote peer's source. The sink cancels when the flow is
   * closed. An element larger than 64 KiB fails the sink and closes the flow.
   */
  public Sink<ByteString, CompletionStage<Done>> sink() {
    Source<ByteString, NotUsed> end =
        Source.completionStage(closed).map(done -> ByteString.emptyByteString()).drop(1);
    return Flow.of(ByteString.class)
        .merge(end, true)
        .toMat(Sink.foreach(this::send), Keep.right())
        .mapMaterializedValue(
            done ->
                done.whenComplete(
                    (result, failure) -> {
                      if (failure == null) {
                        finish(() -> {});
                      } else {
                        close();
                      }
                    }))
        .mapMaterializedValue(ContextFuture::of);
  }

  /** Returns {@link #source(Excess)} with {@link Excess#DROP_OLDEST}. */
  public Source<ByteString, NotUsed> source() {
    return source(Excess.DROP_OLDEST);
  }

  /**
   * Returns the received datagrams as a source, which can be run only once.
   *
   * <p>Up to 512 KiB are buffered for a slow reader. The source completes when the remote peer has
   * finished sending. Cancelling it closes the flow.
   *
   * @param excess selects the datagrams to drop when the buffer is full
   */
  public Source<ByteString, NotUsed> source(Excess excess) {
    return Source.fromGraph(new PublisherSource<>(incoming, READ_AHEAD, ByteStrings::of))
        .mapMaterializedValue(
            run -> {
              incoming.dropOldest(excess == Excess.DROP_OLDEST);
              return run;
            });
  }

  /** Returns {@link #sink()} and {@link #source()} as one flow, which can be run only once. */
  public Flow<ByteString, ByteString, NotUsed> flow() {
    return Flow.fromSinkAndSource(sink(), source());
  }

  /** Returns {@link #publisher(Excess)} with {@link Excess#DROP_OLDEST}. */
  public Publisher<Bytes> publisher() {
    return publisher(Excess.DROP_OLDEST);
  }

  /**
   * Returns the received datagrams like {@link #source(Excess)}, as a publisher for a single
   * subscriber. Signals are delivered one at a time on virtual threads, so the subscriber may
   * block.
   */
  public Publisher<Bytes> publisher(Excess excess) {
    Objects.requireNonNull(excess, "excess");
    return new AsyncPublisher<Bytes>(
        subscriber -> {
          incoming.dropOldest(excess == Excess.DROP_OLDEST);
          incoming.subscribe(subscriber);
        },
        READ_AHEAD);
  }

  /**
   * Returns a subscriber that sends each element as a datagram, without back-pressure. {@code
   * onComplete} completes the remote peer's source. {@code onError}, or an element larger than 64
   * KiB, is logged and closes the flow. The subscriber cancels when the flow is closed.
   */
  public Subscriber<Bytes> subscriber() {
    return new DatagramSubscriber(this);
  }

  /** Returns a snapshot of the counters. */
  public Counts counts() {
    long dropped = unsent.sum();
    return new Counts(sent.sum() - dropped, dropped, received.sum(), unread.sum());
  }

  /** Returns a stage that completes when either peer has closed the flow. */
  public CompletionStage<Done> closed() {
    return ApiFutures.translated(closed, cause -> new KaikuException.Stopped("a datagram flow"));
  }

  /**
   * Closes the flow for both peers. Datagrams that were already sent may still arrive. Idempotent.
   */
  @Override
  public void close() {
    if (closed.complete(Done.getInstance())) {
      // Started any earlier, a pause of this process would let the reset overtake the end.
      Executor later = CompletableFuture.delayedExecutor(LINGER_MS, TimeUnit.MILLISECONDS);
      finish(() -> later.execute(() -> reset(ErrorCode.NO_ERROR)));
      incoming.complete(null);
    }
  }

  boolean isClosed() {
    return closed.isDone();
  }

  /** Closes the sending direction. */
  void finish(Runnable then) {
    Runnable finish =
        () -> {
          control.finish();
          then.run();
        };
    if (nativeDatagrams.isPresent()) {
      CompletableFuture.delayedExecutor(FINISH_DELAY_MS, TimeUnit.MILLISECONDS).execute(finish);
    } else {
      finish.run();
    }
  }

  void reset(ErrorCode code) {
    control.substream().reset(code);
  }

  private void onUnsent() {
    unsent.increment();
    counters.count("datagram.unsent");
    if (!closed.isDone()) {
      warnDropped("the send buffer is full; send fewer or smaller datagrams");
    }
  }

  private void onReceived(Bytes datagram) {
    if (closed.isDone()) {
      reset(ErrorCode.NO_ERROR); // Makes the remote peer stop sending.
      return;
    }
    received.increment();
    int dropped = incoming.offer(datagram);
    if (dropped > 0) {
      unread.add(dropped);
      counters.count("datagram.unread", dropped);
      warnDropped("the reader is too slow; read faster, or make the remote peer send fewer");
    }
  }

  /** Logs the first drop at once, and further drops at most once a minute. */
  private void warnDropped(String reason) {
    if (dropLog.isDue()) {
      LOG.warn("dropping datagrams of {} with peer {}: {}", protocol, peer(), reason);
    }
  }
}
