package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.WireException;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import io.kaiku.wire.multistream.MultistreamResponder;
import io.kaiku.wire.yamux.ReceiveBuffer;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs the responder side of multistream-select on an inbound stream. Until {@link #start} is
 * called, it only buffers received data, without acknowledging the stream or granting window
 * credit.
 */
final class InboundNegotiation implements MuxStream.Receiver {
  private final MuxedConnection connection;
  private final MuxStream stream;
  private final ReceiveBuffer earlyData = new ReceiveBuffer();
  private @Nullable MultistreamResponder responder;
  private @Nullable SubstreamHandler handler;
  private @Nullable ScheduledFuture<?> timeout;
  private MuxStream.Receiver current = this;
  private boolean remoteFinished;
  private boolean done;

  InboundNegotiation(MuxedConnection connection, MuxStream stream) {
    this.connection = connection;
    this.stream = stream;
    stream.setReceiver(this);
  }

  /** Starts the negotiation and its timeout, and processes any data buffered so far. */
  void start(SubstreamHandler substreamHandler) {
    handler = substreamHandler;
    responder = new MultistreamResponder(substreamHandler::supports);
    long timeoutMs = connection.negotiationTimeoutMs();
    timeout = connection.raw().schedule(timeoutMs, () -> onTimeout(timeoutMs));
    for (Bytes data = earlyData.poll(); data != null; data = earlyData.poll()) {
      current.received(data);
    }
    if (remoteFinished) {
      current.remoteFinished();
    }
  }

  boolean isDone() {
    return done;
  }

  @Override
  public void received(Bytes data) {
    if (done) {
      return;
    }
    if (responder == null) {
      earlyData.add(data);
      return;
    }
    List<Bytes> responses = new ArrayList<>(2);
    try {
      Selected selected = responder.receive(data, responses);
      responses.forEach(stream::write);
      int rest = selected == null ? 0 : selected.rest().size();
      stream.consumed(data.size() - rest, System.nanoTime());
      connection.scheduleFlush();
      if (selected != null) {
        onSelected(selected);
      }
    } catch (WireException e) {
      responses.forEach(stream::write);
      connection.raw().reportIncident("substream", e);
      // Also for malformed input, as in go-libp2p: the data that a lazy initiator sends after a
      // rejected proposal is parsed as the next one, and it must learn that nothing was accepted.
      reject();
    } catch (RuntimeException thrown) {
      connection.raw().reportIncident("substream.callback_threw", thrown.toString());
      reject();
    }
  }

  @Override
  public void remoteFinished() {
    remoteFinished = true;
    if (responder != null && !done) {
      connection
          .raw()
          .reportIncident(
              "substream.ended_early", "the substream ended before a protocol was negotiated");
      reject();
    }
  }

  @Override
  public void ended(End reason, boolean withConnection) {
    markDone();
  }

  private void onSelected(Selected selected) {
    markDone();
    MuxedSubstream substream = new MuxedSubstream(connection, stream, selected.protocol());
    current = substream;
    if (selected.rest().size() > 0) {
      substream.received(selected.rest());
    }
    if (handler != null) {
      handler.opened(substream);
    }
  }

  private void onTimeout(long timeoutMs) {
    connection
        .raw()
        .reportIncident(
            "substream.negotiation_timeout",
            "no protocol was negotiated within " + timeoutMs + " ms");
    reject();
  }

  private void reject() {
    markDone();
    stream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    connection.scheduleFlush();
  }

  private void markDone() {
    if (done) {
      return;
    }
    done = true;
    earlyData.clear();
    if (timeout != null) {
      timeout.cancel(false);
    }
    if (responder != null) {
      connection.onNegotiationDone();
    }
  }
}
