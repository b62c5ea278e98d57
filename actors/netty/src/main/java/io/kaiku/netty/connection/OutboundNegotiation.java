package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.WireException;
import io.kaiku.wire.multistream.MultistreamInitiator;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A request to open a substream. It waits until the muxer is below its stream limit, and then runs
 * the initiator side of multistream-select.
 */
final class OutboundNegotiation implements MuxStream.Receiver {
  private final MuxedConnection connection;
  private final List<String> protocols;
  private final boolean lazy;
  private final CompletableFuture<Substream> result = new CompletableFuture<>();
  private final MultistreamInitiator initiator;
  private @Nullable MuxStream stream;
  private @Nullable ScheduledFuture<?> timeout;

  /**
   * Creates a request.
   *
   * @param lazy whether data may be sent before the remote peer confirms the single protocol
   * @throws IllegalArgumentException if the protocol IDs are not valid proposals
   */
  OutboundNegotiation(MuxedConnection connection, List<String> protocols, boolean lazy) {
    this.connection = connection;
    this.protocols = List.copyOf(protocols);
    this.lazy = lazy;
    this.initiator = new MultistreamInitiator(this.protocols);
  }

  CompletableFuture<Substream> result() {
    return result;
  }

  /** Starts the timeout, which covers both the wait for a stream and the negotiation. */
  void start() {
    long timeoutMs = connection.negotiationTimeoutMs();
    timeout = connection.raw().schedule(timeoutMs, () -> onTimeout(timeoutMs));
  }

  /** Starts to negotiate on the stream that the muxer has opened. */
  void onStreamOpened(MuxStream newStream) {
    if (lazy) {
      cancelTimeout();
      MuxedSubstream substream = MuxedSubstream.lazy(connection, newStream, protocols.getFirst());
      connection.proposeBeforeFlush(substream);
      result.complete(substream);
      return;
    }
    stream = newStream;
    newStream.setReceiver(this);
    List<Bytes> out = new ArrayList<>(1);
    initiator.start(out);
    out.forEach(newStream::write);
  }

  void fail(TransportException reason) {
    cancelTimeout();
    result.completeExceptionally(reason);
  }

  boolean isDone() {
    return result.isDone();
  }

  @Override
  public void received(Bytes data) {
    MuxStream muxStream = Objects.requireNonNull(stream);
    if (isDone()) {
      return;
    }
    List<Bytes> out = new ArrayList<>(1);
    try {
      Selected selected = initiator.receive(data, out);
      out.forEach(muxStream::write);
      int rest = selected == null ? 0 : selected.rest().size();
      muxStream.consumed(data.size() - rest, System.nanoTime());
      if (selected != null) {
        cancelTimeout();
        MuxedSubstream substream = new MuxedSubstream(connection, muxStream, selected.protocol());
        if (rest > 0) {
          substream.received(selected.rest());
        }
        result.complete(substream);
      }
    } catch (WireException e) {
      if (e.fault() != WireException.Fault.NO_COMMON_PROTOCOL) {
        connection.raw().reportIncident("substream", e);
      }
      muxStream.reset(e.code());
      fail(
          negotiationFailed(ErrorCode.PROTOCOL_NEGOTIATION_FAILED, String.valueOf(e.getMessage())));
    }
    connection.scheduleFlush();
  }

  @Override
  public void remoteFinished() {
    if (!isDone()) {
      Objects.requireNonNull(stream).reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      connection.scheduleFlush();
      fail(
          negotiationFailed(
              ErrorCode.PROTOCOL_NEGOTIATION_FAILED, "the remote peer closed the substream"));
    }
  }

  @Override
  public void ended(End reason, boolean withConnection) {
    if (isDone()) {
      return;
    }
    fail(
        withConnection
            ? new TransportException.ConnectionClosed(reason)
            : negotiationFailed(
                reason.code(), "the remote peer reset the substream with " + reason.code()));
  }

  private TransportException negotiationFailed(ErrorCode code, String reason) {
    return new TransportException.NegotiationFailed(code, protocols, reason);
  }

  private void onTimeout(long timeoutMs) {
    if (stream == null) {
      fail(connection.tooManySubstreams());
      return;
    }
    stream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    connection.scheduleFlush();
    connection
        .raw()
        .reportIncident(
            "substream.negotiation_timeout", "no response to the proposal of " + protocols);
    fail(new TransportException.NegotiationTimeout(protocols, timeoutMs));
  }

  private void cancelTimeout() {
    if (timeout != null) {
      timeout.cancel(false);
    }
  }
}
