package io.kaiku.identify.actor;

import io.kaiku.identify.core.Ping;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import java.util.concurrent.Flow;

/**
 * The server side of one ping stream: echoes every byte, and resets the stream when it is idle. It
 * runs on the stream's event loop, so no mailbox adds to the round trip that the client measures.
 */
final class PingEcho implements Flow.Subscriber<Bytes> {
  private final Substream substream;
  private final Tools tools;
  private final long idleTimeoutMs;
  private long bytes;
  private volatile boolean active;
  private Registration timer = () -> {};
  private boolean closed;

  private PingEcho(Substream substream, Tools tools, long idleTimeoutMs) {
    this.substream = substream;
    this.tools = tools;
    this.idleTimeoutMs = idleTimeoutMs;
  }

  /** Serves an inbound stream, or resets it if it exceeds the quota. */
  static void serve(Substream substream, PeerQuota quota, Tools tools, long idleTimeoutMs) {
    PeerId peer = substream.connection().remotePeer();
    if (!quota.enter(peer)) {
      tools.counters().count("ping.refused");
      tools
          .log()
          .note(
              "ping.refused",
              peer,
              () -> "ping stream reset: kaiku.ping.serve.max-per-peer or max-total is reached");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      return;
    }
    var echo = new PingEcho(substream, tools, idleTimeoutMs);
    echo.scheduleIdleCheck();
    substream.inbound().subscribe(echo);
    var unused =
        substream
            .closed()
            .thenRun(
                () -> {
                  quota.leave(peer);
                  echo.onClosed();
                });
  }

  /** Checks for activity once per timeout, which avoids rescheduling a timer for every ping. */
  private synchronized void scheduleIdleCheck() {
    if (!closed) {
      active = false;
      timer = tools.alarms().in(idleTimeoutMs, this::checkIdle);
    }
  }

  private void checkIdle() {
    if (active) {
      scheduleIdleCheck();
    } else {
      substream.reset(ErrorCode.NO_ERROR);
    }
  }

  private synchronized void onClosed() {
    closed = true;
    timer.close();
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    substream.outbound().onSubscribe(subscription);
  }

  @Override
  public void onNext(Bytes chunk) {
    active = true;
    bytes += chunk.size();
    substream.outbound().onNext(chunk);
  }

  @Override
  public void onError(Throwable cause) {
    substream.outbound().onError(cause);
  }

  @Override
  public void onComplete() {
    if (bytes % Ping.PAYLOAD_BYTES == 0) {
      substream.outbound().onComplete();
    } else {
      tools.counters().count("ping.malformed");
      substream.reset(ErrorCode.PROTOCOL_VIOLATION);
    }
  }
}
