package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.ByteStrings;
import io.kaiku.streams.internal.flow.PublisherSource;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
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
 * A way of datagrams to one peer: messages of a protocol that may get lost or overtake one another,
 * for what is only worth anything while it is new. Nothing waits for them, and no sender is slowed
 * down: those that find no room are dropped and counted. Thread-safe; nothing blocks.
 *
 * <p>Over QUIC they are datagrams on the network, too. Other connections carry them in a substream.
 */
public final class PeerDatagrams implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PeerDatagrams.class);

  /** The codec of QUIC may send the end of a stream before datagrams that it was given earlier. */
  private static final long LAST_MS = 50;

  /** How long what was sent may take to arrive after the end, before the other side is told. */
  private static final long LINGER_MS = 2_000;

  /** Datagrams that a source takes before somebody asks for them. */
  private static final int AHEAD = 2;

  private final ControlStream control;
  private final String protocol;
  private final Counters counters;
  private final Optional<Datagrams> direct;
  private final DatagramBuffer incoming = new DatagramBuffer(true, this::close);
  private final LongAdder sent = new LongAdder();
  private final LongAdder unsent = new LongAdder();
  private final LongAdder received = new LongAdder();
  private final LongAdder unread = new LongAdder();
  private final LogThrottle complaints = new LogThrottle();
  private final CompletableFuture<Done> over = new CompletableFuture<>();

  /** Which datagrams are dropped when the reader is too slow. */
  public enum Excess {
    /** Those that wait longest, so that the reader gets the newest. */
    DROP_OLDEST,
    /** Those that come last. */
    DROP_NEWEST
  }

  /**
   * What became of the datagrams here; those that the network loses nobody counts.
   *
   * @param sent handed to the network
   * @param unsent dropped, because more were sent than the network takes
   * @param received those that arrived
   * @param unread of these dropped, because the reader is too slow
   */
  public record Counts(long sent, long unsent, long received, long unread) {}

  PeerDatagrams(ControlStream control, String protocol, Counters counters) {
    this.control = control;
    this.protocol = protocol;
    this.counters = counters;
    this.direct = control.substream().datagrams();
    direct.ifPresent(path -> path.receive(this::received));
    control.read(this::received, incoming::end);
    var unused = control.substream().closed().thenAccept(how -> close());
  }

  /** Who is at the other end, proved by its key. */
  public PeerId peer() {
    return control.substream().connection().remotePeer();
  }

  /** What they are about. */
  public String protocol() {
    return protocol;
  }

  /** The most bytes that one may have: some 1,100 over QUIC, else 64 KiB. */
  public int largest() {
    return direct.map(Datagrams::largest).orElse(ControlStream.LARGEST);
  }

  /**
   * Sends one, or drops it.
   *
   * @throws KaikuException.DatagramTooLarge if it can never be sent
   */
  public void send(ByteString datagram) {
    int most = largest();
    if (datagram.size() > most) {
      throw new KaikuException.DatagramTooLarge(datagram.size(), most);
    }
    Bytes data = ByteStrings.toBytes(datagram);
    sent.increment();
    if (over.isDone()) {
      unsent();
    } else if (direct.isPresent()) {
      direct.get().send(data, this::unsent);
    } else if (!control.send(data)) {
      unsent();
    }
  }

  /**
   * Sends what it gets, and is never slower than that. When it completes, so does the source of the
   * other side; when the way has ended, it takes no more. One that is too large fails it, and ends
   * the way.
   */
  public Sink<ByteString, CompletionStage<Done>> sink() {
    Source<ByteString, NotUsed> end =
        Source.completionStage(over).map(done -> ByteString.emptyByteString()).drop(1);
    return Flow.of(ByteString.class)
        .merge(end, true)
        .toMat(Sink.foreach(this::send), Keep.right())
        .mapMaterializedValue(
            done ->
                done.whenComplete(
                    (all, failure) -> {
                      if (failure == null) {
                        finish();
                      } else {
                        close();
                      }
                    }));
  }

  /**
   * What arrives, to be run once; a slow reader gets the newest. It completes when the other side
   * sends no more, and cancelling it closes the way.
   */
  public Source<ByteString, NotUsed> source() {
    return source(Excess.DROP_OLDEST);
  }

  /** The same with a choice of what a slow reader misses. At most 512 KiB wait for it. */
  public Source<ByteString, NotUsed> source(Excess excess) {
    return Source.fromGraph(new PublisherSource<>(incoming, AHEAD, ByteStrings::of))
        .mapMaterializedValue(
            run -> {
              incoming.dropOldest(excess == Excess.DROP_OLDEST);
              return run;
            });
  }

  /** Both directions, to be run once. */
  public Flow<ByteString, ByteString, NotUsed> flow() {
    return Flow.fromSinkAndSource(sink(), source());
  }

  /** How it goes. */
  public Counts counts() {
    long dropped = unsent.sum();
    return new Counts(sent.sum() - dropped, dropped, received.sum(), unread.sum());
  }

  /** Completes when the way has ended, whoever has closed it. */
  public CompletionStage<Done> closed() {
    return ApiFutures.translated(over, cause -> new KaikuException.Stopped("a datagram flow"));
  }

  /** Ends it for both sides, after what was sent. Idempotent. */
  @Override
  public void close() {
    if (over.complete(Done.getInstance())) {
      finish();
      incoming.end(null);
      CompletableFuture.delayedExecutor(LINGER_MS, TimeUnit.MILLISECONDS)
          .execute(() -> reset(ErrorCode.NO_ERROR));
    }
  }

  /** Sends no more. */
  private void finish() {
    if (direct.isPresent()) {
      CompletableFuture.delayedExecutor(LAST_MS, TimeUnit.MILLISECONDS).execute(control::finish);
    } else {
      control.finish();
    }
  }

  void reset(ErrorCode code) {
    control.substream().reset(code);
  }

  private void unsent() {
    unsent.increment();
    counters.count("datagram.unsent");
    if (!over.isDone()) {
      complain("more are sent than the network takes: send fewer, or smaller ones");
    }
  }

  private void received(Bytes datagram) {
    if (over.isDone()) {
      reset(ErrorCode.NO_ERROR); // which tells the other side to stop
      return;
    }
    received.increment();
    int dropped = incoming.offer(datagram);
    if (dropped > 0) {
      unread.add(dropped);
      counters.count("datagram.unread", dropped);
      complain("their reader is too slow: make it faster, or have the other side send fewer");
    }
  }

  /** The first loss is told at once, others once a minute. */
  private void complain(String why) {
    if (complaints.record(1, System.currentTimeMillis()) > 0) {
      LOG.warn("datagrams of {} with {} are dropped, because {}", protocol, peer(), why);
    }
  }
}
