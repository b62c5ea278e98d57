package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends each element of a publisher as a datagram; see {@link PeerDatagrams#subscriber}. */
final class DatagramSubscriber implements Flow.Subscriber<Bytes> {
  private static final Logger LOG = LoggerFactory.getLogger(PeerDatagrams.class);

  private final PeerDatagrams flow;
  private final CompletableFuture<Flow.Subscription> subscribed = new CompletableFuture<>();
  private volatile boolean hasEnded;

  DatagramSubscriber(PeerDatagrams flow) {
    this.flow = flow;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    if (!subscribed.complete(Objects.requireNonNull(subscription, "subscription"))) {
      subscription.cancel();
      return;
    }
    // A synchronous publisher may never return from the request, so it is cancelled in onNext.
    subscription.request(Long.MAX_VALUE);
    var unused = flow.closed().thenRun(this::cancel);
  }

  @Override
  public void onNext(Bytes datagram) {
    Objects.requireNonNull(datagram, "datagram");
    try {
      flow.sendBytes(datagram);
    } catch (KaikuException.DatagramTooLarge e) {
      LOG.warn("closing the datagrams of {} with peer {}", flow.protocol(), flow.peer(), e);
      flow.close();
    }
    if (flow.isClosed()) {
      cancel();
    }
  }

  @Override
  public void onError(Throwable cause) {
    Objects.requireNonNull(cause, "cause");
    hasEnded = true;
    LOG.warn(
        "closing the datagrams of {} with peer {}, because their publisher has failed",
        flow.protocol(),
        flow.peer(),
        cause);
    flow.close();
  }

  @Override
  public void onComplete() {
    hasEnded = true;
    flow.finish(() -> {});
  }

  private synchronized void cancel() {
    if (!hasEnded) {
      hasEnded = true;
      subscribed.join().cancel();
    }
  }
}
