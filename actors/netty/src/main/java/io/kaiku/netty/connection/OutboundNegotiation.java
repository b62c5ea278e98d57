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

/** A substream of ours that waits for room, then for the other side's choice of a protocol. */
final class OutboundNegotiation implements MuxStream.Receiver {
  private final MuxedConnection connection;
  private final List<String> protocols;
  private final boolean known;
  private final CompletableFuture<Substream> result = new CompletableFuture<>();
  private final MultistreamInitiator initiator;
  private @Nullable MuxStream stream;
  private @Nullable ScheduledFuture<?> deadline;

  /**
   * Throws {@link IllegalArgumentException} for protocols that cannot be proposed.
   *
   * @param known whether the only protocol need not be agreed on before data is sent
   */
  OutboundNegotiation(MuxedConnection connection, List<String> protocols, boolean known) {
    this.connection = connection;
    this.protocols = List.copyOf(protocols);
    this.known = known;
    this.initiator = new MultistreamInitiator(this.protocols);
  }

  CompletableFuture<Substream> result() {
    return result;
  }

  /** The deadline runs from here on. */
  void begin() {
    long withinMs = connection.negotiationMs();
    deadline = connection.pipe().after(withinMs, () -> timedOut(withinMs));
  }

  /** The muxer gave it a stream. */
  void opened(MuxStream opened) {
    if (known) {
      end();
      MuxedSubstream substream = MuxedSubstream.lazy(connection, opened, protocols.getFirst());
      connection.proposesThisTurn(substream);
      result.complete(substream);
      return;
    }
    stream = opened;
    opened.setReceiver(this);
    List<Bytes> out = new ArrayList<>(1);
    initiator.start(out);
    out.forEach(opened::write);
  }

  void fail(TransportException why) {
    end();
    result.completeExceptionally(why);
  }

  boolean isOver() {
    return result.isDone();
  }

  @Override
  public void received(Bytes data) {
    MuxStream at = Objects.requireNonNull(stream);
    if (isOver()) {
      return;
    }
    List<Bytes> out = new ArrayList<>(1);
    try {
      Selected selected = initiator.receive(data, out);
      out.forEach(at::write);
      int rest = selected == null ? 0 : selected.rest().size();
      at.consumed(data.size() - rest, System.nanoTime());
      if (selected != null) {
        end();
        MuxedSubstream substream = new MuxedSubstream(connection, at, selected.protocol());
        if (rest > 0) {
          substream.received(selected.rest());
        }
        result.complete(substream);
      }
    } catch (WireException e) {
      if (e.fault() != WireException.Fault.NO_COMMON_PROTOCOL) {
        connection.pipe().incident("substream", e);
      }
      at.reset(e.code());
      fail(failed(ErrorCode.PROTOCOL_NEGOTIATION_FAILED, String.valueOf(e.getMessage())));
    }
    connection.touch();
  }

  @Override
  public void remoteFinished() {
    if (!isOver()) {
      Objects.requireNonNull(stream).reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      connection.touch();
      fail(failed(ErrorCode.PROTOCOL_NEGOTIATION_FAILED, "it ended the substream"));
    }
  }

  @Override
  public void ended(End how, boolean lost) {
    if (isOver()) {
      return;
    }
    fail(
        lost
            ? new TransportException.ConnectionClosed(how)
            : failed(how.code(), "it reset the substream with " + how.code()));
  }

  private TransportException failed(ErrorCode code, String why) {
    return new TransportException.NegotiationFailed(code, protocols, why);
  }

  private void timedOut(long afterMs) {
    if (stream == null) {
      fail(connection.tooManySubstreams());
      return;
    }
    stream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    connection.touch();
    connection.pipe().incident("substream.negotiation_timeout", "no answer to " + protocols);
    fail(new TransportException.NegotiationTimeout(protocols, afterMs));
  }

  private void end() {
    if (deadline != null) {
      deadline.cancel(false);
    }
  }
}
