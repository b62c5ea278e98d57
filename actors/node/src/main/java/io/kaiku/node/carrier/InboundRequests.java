package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Carrier.Host;
import io.kaiku.node.protocol.Registration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Questions of others on substreams that may go on after the answer, which {@link Requests} do not.
 * They are bounded in time until they are answered, and in how many there are. Thread-safe.
 *
 * @param <M> the machine's messages
 */
public final class InboundRequests<M> {

  /** Reads a question that came on a substream; called on the thread of its connection. */
  @FunctionalInterface
  public interface Reader<M> {
    /** The question; what is malformed resets the substream. */
    M read(Substream substream, Bytes message) throws MalformedException;
  }

  private record Asking(FramedStream opening, CompletableFuture<Void> answered) {}

  private final Host<M> host;
  private final Requests.Bounds bounds;
  private final int maxMessage;
  private final Reader<M> reader;
  private final PeerQuota quota;
  private final AtomicLong numbers = new AtomicLong();
  private final Map<Long, Asking> asking = new ConcurrentHashMap<>();

  /**
   * Nobody has asked yet.
   *
   * @param maxMessage the longest message that may come, in bytes
   */
  public InboundRequests(Host<M> host, Requests.Bounds bounds, int maxMessage, Reader<M> reader) {
    this.host = host;
    this.bounds = bounds;
    this.maxMessage = maxMessage;
    this.reader = reader;
    this.quota = new PeerQuota(bounds.served());
  }

  /** Takes a substream on which somebody asks. */
  public void serve(Substream substream) {
    PeerId peer = substream.connection().remotePeer();
    if (!quota.enter(peer)) {
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    FramedStream opening = new FramedStream(substream, maxMessage);
    CompletableFuture<Void> answered = new CompletableFuture<>();
    CompletableFuture<Void> heard = new CompletableFuture<>();
    var unusedPlace = answered.thenCombine(heard, (done, taken) -> peer).thenAccept(quota::leave);
    Registration deadline = endLater(opening);
    var unusedAlarm = answered.thenRun(deadline::close);
    var unused =
        opening
            .read()
            .whenComplete(
                (bytes, cause) -> {
                  if (cause == null) {
                    ask(opening, bytes, answered, heard);
                  } else {
                    opening.reset(ErrorCode.PROTOCOL_VIOLATION);
                    answered.complete(null);
                    heard.complete(null);
                  }
                });
  }

  private void ask(
      FramedStream opening,
      Bytes bytes,
      CompletableFuture<Void> answered,
      CompletableFuture<Void> heard) {
    try {
      M question = reader.read(opening, bytes);
      ask(opening, question, answered, () -> heard.complete(null));
    } catch (MalformedException malformed) {
      opening.reset(ErrorCode.PROTOCOL_VIOLATION);
      answered.complete(null);
      heard.complete(null);
      host.violated(opening.connection().remotePeer(), malformed);
    }
  }

  private void ask(
      FramedStream opening, M question, CompletableFuture<Void> answered, Runnable heard) {
    long number = numbers.incrementAndGet();
    asking.put(number, new Asking(opening, answered));
    opening
        .closed()
        .thenAccept(
            end -> {
              asking.remove(number);
              answered.complete(null);
            });
    host.asked(opening.connection().remotePeer(), number, question, heard);
  }

  /** Asks the machine something more on behalf of somebody whose question was taken. */
  public void askMore(FramedStream opening, M question) {
    ask(opening, question, new CompletableFuture<>(), () -> {});
  }

  /** Takes a question to answer it; empty if whoever has asked is gone. */
  public Optional<FramedStream> take(long question) {
    Asking one = asking.remove(question);
    if (one == null) {
      return Optional.empty();
    }
    one.answered().complete(null);
    return Optional.of(one.opening());
  }

  /** Resets the substream when the deadline has passed, unless that is called off. */
  public Registration endLater(FramedStream opening) {
    return opening.deadline(host.context().tools().alarms(), bounds.deadlineMs());
  }

  /** Nobody is answered any more. */
  public void stop() {
    asking.values().forEach(one -> one.opening().reset(ErrorCode.NO_ERROR));
  }
}
