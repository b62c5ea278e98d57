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
 * An inbound substream before its protocol is agreed. Until it is begun it only keeps what arrives,
 * unacknowledged and uncredited.
 */
final class InboundNegotiation implements MuxStream.Receiver {
  private final MuxedConnection connection;
  private final MuxStream stream;
  private final ReceiveBuffer early = new ReceiveBuffer();
  private @Nullable MultistreamResponder responder;
  private @Nullable SubstreamHandler handler;
  private @Nullable ScheduledFuture<?> deadline;
  private MuxStream.Receiver current = this;
  private boolean remoteFinished;
  private boolean over;

  InboundNegotiation(MuxedConnection connection, MuxStream stream) {
    this.connection = connection;
    this.stream = stream;
    stream.setReceiver(this);
  }

  /** Begins to answer. */
  void begin(SubstreamHandler answering) {
    handler = answering;
    responder = new MultistreamResponder(answering::supports);
    long withinMs = connection.negotiationMs();
    deadline = connection.pipe().after(withinMs, () -> timedOut(withinMs));
    for (Bytes data = early.poll(); data != null; data = early.poll()) {
      current.received(data);
    }
    if (remoteFinished) {
      current.remoteFinished();
    }
  }

  boolean isOver() {
    return over;
  }

  @Override
  public void received(Bytes data) {
    if (over) {
      return;
    }
    if (responder == null) {
      early.add(data);
      return;
    }
    List<Bytes> answers = new ArrayList<>(2);
    try {
      Selected selected = responder.receive(data, answers);
      answers.forEach(stream::write);
      int rest = selected == null ? 0 : selected.rest().size();
      stream.consumed(data.size() - rest, System.nanoTime());
      connection.touch();
      if (selected != null) {
        agreed(selected);
      }
    } catch (WireException e) {
      answers.forEach(stream::write);
      connection.pipe().incident("substream", e);
      refuse(e.code());
    } catch (RuntimeException thrown) {
      connection.pipe().incident("substream.callback_threw", thrown.toString());
      refuse(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    }
  }

  @Override
  public void remoteFinished() {
    remoteFinished = true;
    if (responder != null && !over) {
      connection.pipe().incident("substream.ended_early", "it ended before a protocol was agreed");
      refuse(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    }
  }

  @Override
  public void ended(End how, boolean lost) {
    end();
  }

  private void agreed(Selected selected) {
    end();
    MuxedSubstream substream = new MuxedSubstream(connection, stream, selected.protocol());
    current = substream;
    if (selected.rest().size() > 0) {
      substream.received(selected.rest());
    }
    if (handler != null) {
      handler.opened(substream);
    }
  }

  private void timedOut(long afterMs) {
    connection
        .pipe()
        .incident("substream.negotiation_timeout", "no protocol within " + afterMs + " ms");
    refuse(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
  }

  private void refuse(ErrorCode code) {
    end();
    stream.reset(code);
    connection.touch();
  }

  private void end() {
    if (over) {
      return;
    }
    over = true;
    early.clear();
    if (deadline != null) {
      deadline.cancel(false);
    }
    if (responder != null) {
      connection.negotiated();
    }
  }
}
