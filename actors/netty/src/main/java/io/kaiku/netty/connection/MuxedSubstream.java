package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Datagrams;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.netty.substream.InboundPublisher;
import io.kaiku.netty.substream.OutboundSubscriber;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.WireException;
import io.kaiku.wire.multistream.MultistreamInitiator;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import io.netty.util.concurrent.ScheduledFuture;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * A substream whose protocol is known. If it was opened with lazy negotiation, the remote peer may
 * still reject the protocol.
 */
final class MuxedSubstream
    implements Substream, MuxStream.Receiver, InboundPublisher.Reader, OutboundSubscriber.Writer {
  private final MuxedConnection connection;
  private final MuxStream stream;
  private final String protocol;
  private final InboundPublisher inbound;
  private final OutboundSubscriber outbound;
  private final CompletableFuture<End> closed = new CompletableFuture<>();

  /**
   * The lazy negotiation in progress, or null. When the remote peer is known to support the
   * protocol, data is sent immediately and the multistream-select response is checked when it
   * arrives, as in go-libp2p and rust-libp2p (libp2p specs: connections).
   */
  private @Nullable MultistreamInitiator lazy;

  private boolean proposed;
  private @Nullable ScheduledFuture<?> timeout;

  MuxedSubstream(MuxedConnection connection, MuxStream stream, String protocol) {
    this.connection = connection;
    this.stream = stream;
    this.protocol = protocol;
    this.inbound = new InboundPublisher(connection, this);
    this.outbound = new OutboundSubscriber(connection, this);
    stream.setReceiver(this);
  }

  /** Creates a substream that proposes its protocol with its first write, or at the next flush. */
  static MuxedSubstream lazy(MuxedConnection connection, MuxStream stream, String protocol) {
    MuxedSubstream substream = new MuxedSubstream(connection, stream, protocol);
    substream.lazy = new MultistreamInitiator(List.of(protocol));
    long timeoutMs = connection.negotiationTimeoutMs();
    substream.timeout =
        connection
            .raw()
            .schedule(
                timeoutMs,
                () ->
                    substream.failNegotiation(
                        End.By.US,
                        "no response to the proposal within " + timeoutMs + " ms",
                        "lazy_timeout"));
    return substream;
  }

  @Override
  public long id() {
    return stream.id();
  }

  @Override
  public String protocol() {
    return protocol;
  }

  @Override
  public Connection connection() {
    return connection;
  }

  @Override
  public Direction direction() {
    return stream.direction();
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return inbound;
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }

  @Override
  public Optional<Datagrams> datagrams() {
    return Optional.ofNullable(stream.datagrams());
  }

  @Override
  public void reset(ErrorCode code) {
    connection.run(() -> stream.reset(code));
  }

  @Override
  public CompletionStage<End> closed() {
    return closed.minimalCompletionStage();
  }

  /** Sends the proposal of a lazy negotiation, unless it has already been sent. */
  void propose() {
    if (lazy != null && !proposed && !stream.isEnded()) {
      proposed = true;
      List<Bytes> proposal = new ArrayList<>(1);
      lazy.start(proposal);
      proposal.forEach(stream::write);
    }
  }

  @Override
  public void received(Bytes data) {
    if (lazy == null) {
      inbound.received(data);
      return;
    }
    Selected selected;
    try {
      selected = lazy.receive(data, List.of()); // there is no fallback protocol to propose
    } catch (WireException e) {
      failNegotiation(End.By.PEER, String.valueOf(e.getMessage()), "lazy_refused");
      return;
    }
    if (selected == null) {
      consumed(data.size());
      return;
    }
    endNegotiation();
    consumed(data.size() - selected.rest().size());
    if (selected.rest().size() > 0) {
      inbound.received(selected.rest());
    }
  }

  @Override
  public void remoteFinished() {
    if (lazy == null) {
      inbound.finish();
    } else {
      failNegotiation(
          End.By.PEER,
          "the substream ended before the remote peer accepted " + protocol,
          "lazy_refused");
    }
  }

  @Override
  public void writable() {
    outbound.writable();
  }

  @Override
  public void remoteStopped() {
    outbound.end();
  }

  @Override
  public void ended(End reason, boolean withConnection) {
    endNegotiation();
    outbound.end();
    if (!reason.finished() && !(withConnection && inbound.isFinished())) {
      inbound.fail(new SubstreamResetException(reason));
    } else if (inbound.isAwaitingSubscriber()) {
      scheduleUnreadTimeout();
    }
    closed.complete(reason);
  }

  // Called by the inbound publisher and the outbound subscriber.

  @Override
  public void consumed(int bytes) {
    if (bytes > 0) {
      stream.consumed(bytes, System.nanoTime());
      connection.scheduleFlush();
    }
  }

  @Override
  public void subscriberThrew(Throwable thrown) {
    connection.raw().reportIncident("substream.callback_threw", protocol + ": " + thrown);
    stream.reset(ErrorCode.NO_ERROR);
    connection.scheduleFlush();
  }

  @Override
  public boolean isWritable() {
    return stream.isWritable();
  }

  @Override
  public int queuedBytes() {
    return stream.queuedBytes();
  }

  @Override
  public void write(Bytes data) {
    propose();
    stream.write(data);
    connection.scheduleFlush();
  }

  @Override
  public void finish() {
    propose();
    stream.closeWrite();
    connection.scheduleFlush();
  }

  @Override
  public String toString() {
    return stream + " of " + protocol + " on " + connection;
  }

  /**
   * Discards unread data if no subscriber arrives in time. That data counts against the memory
   * budget, and the application may never read it.
   */
  private void scheduleUnreadTimeout() {
    long timeoutMs = connection.negotiationTimeoutMs();
    var unused =
        connection
            .raw()
            .schedule(
                timeoutMs,
                () -> {
                  if (inbound.isAwaitingSubscriber()) {
                    String detail =
                        "the substream was not read within " + timeoutMs + " ms of closing";
                    End unread = new End(End.By.US, ErrorCode.NO_ERROR, detail);
                    inbound.fail(new SubstreamResetException(unread));
                  }
                });
  }

  private void endNegotiation() {
    lazy = null;
    if (timeout != null) {
      timeout.cancel(false);
      timeout = null;
    }
  }

  private void failNegotiation(End.By by, String detail, String incident) {
    endNegotiation();
    connection.raw().reportIncident("substream." + incident, protocol + ": " + detail);
    End reason = new End(by, ErrorCode.PROTOCOL_NEGOTIATION_FAILED, detail);
    inbound.fail(new SubstreamResetException(reason));
    closed.complete(reason);
    stream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    connection.scheduleFlush();
  }
}
