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

/** A substream that carries its protocol; one that is negotiated lazily may yet be refused. */
final class MuxedSubstream
    implements Substream, MuxStream.Receiver, InboundPublisher.Reader, OutboundSubscriber.Writer {
  private final MuxedConnection connection;
  private final MuxStream stream;
  private final String protocol;
  private final InboundPublisher inbound;
  private final OutboundSubscriber outbound;
  private final CompletableFuture<End> closed = new CompletableFuture<>();

  /**
   * Until the other side has agreed to the protocol, if it was known to speak it: data is sent at
   * once, and the answer is checked when it comes (libp2p specs: connections; go and rust call it
   * lazy).
   */
  private @Nullable MultistreamInitiator lazy;

  private boolean proposed;
  private @Nullable ScheduledFuture<?> deadline;

  MuxedSubstream(MuxedConnection connection, MuxStream stream, String protocol) {
    this.connection = connection;
    this.stream = stream;
    this.protocol = protocol;
    this.inbound = new InboundPublisher(connection, this);
    this.outbound = new OutboundSubscriber(connection, this);
    stream.setReceiver(this);
  }

  /** A substream whose protocol is proposed with the first bytes, or at the end of this turn. */
  static MuxedSubstream lazy(MuxedConnection connection, MuxStream stream, String protocol) {
    MuxedSubstream substream = new MuxedSubstream(connection, stream, protocol);
    substream.lazy = new MultistreamInitiator(List.of(protocol));
    long withinMs = connection.negotiationMs();
    substream.deadline =
        connection
            .pipe()
            .after(
                withinMs,
                () -> substream.refused("no answer within " + withinMs + " ms", "lazy_timeout"));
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

  /** Sends the proposal of a lazy negotiation, unless data has taken it along. */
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
    Selected agreed;
    try {
      agreed = lazy.receive(data, List.of()); // which takes no other proposal
    } catch (WireException e) {
      refused(String.valueOf(e.getMessage()), "lazy_refused");
      return;
    }
    if (agreed == null) {
      consumed(data.size());
      return;
    }
    confirmed();
    consumed(data.size() - agreed.rest().size());
    if (agreed.rest().size() > 0) {
      inbound.received(agreed.rest());
    }
  }

  @Override
  public void remoteFinished() {
    if (lazy == null) {
      inbound.finish();
    } else {
      refused("it ended before the peer agreed to " + protocol, "lazy_refused");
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
  public void ended(End how, boolean lost) {
    confirmed();
    outbound.end();
    if (!how.finished() && !(lost && inbound.isFinished())) {
      inbound.fail(new SubstreamResetException(how));
    } else if (inbound.isUnclaimed()) {
      awaitReader();
    }
    closed.complete(how);
  }

  // What its reader and its writer need.

  @Override
  public void consumed(int bytes) {
    if (bytes > 0) {
      stream.consumed(bytes, System.nanoTime());
      connection.touch();
    }
  }

  @Override
  public void subscriberThrew(Throwable thrown) {
    connection.pipe().incident("substream.callback_threw", protocol + ": " + thrown);
    stream.reset(ErrorCode.NO_ERROR);
    connection.touch();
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
    connection.touch();
  }

  @Override
  public void finish() {
    propose();
    stream.closeWrite();
    connection.touch();
  }

  @Override
  public String toString() {
    return stream + " of " + protocol + " on " + connection;
  }

  /** What arrived counts as held until it is read, and nobody may ever do that. */
  private void awaitReader() {
    long withinMs = connection.negotiationMs();
    var unused =
        connection
            .pipe()
            .after(
                withinMs,
                () -> {
                  if (inbound.isUnclaimed()) {
                    String why = "nobody read it within " + withinMs + " ms of its end";
                    End unread = new End(End.By.US, ErrorCode.NO_ERROR, why);
                    inbound.fail(new SubstreamResetException(unread));
                  }
                });
  }

  private void confirmed() {
    lazy = null;
    if (deadline != null) {
      deadline.cancel(false);
      deadline = null;
    }
  }

  private void refused(String why, String incident) {
    confirmed();
    connection.pipe().incident("substream." + incident, protocol + ": " + why);
    End how = new End(End.By.PEER, ErrorCode.PROTOCOL_NEGOTIATION_FAILED, why);
    inbound.fail(new SubstreamResetException(how));
    closed.complete(how);
    stream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    connection.touch();
  }
}
