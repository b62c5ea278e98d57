package io.kaiku.webrtc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.End;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs the Noise handshake on data channel 0. The channel then stays open and unused, as in
 * go-libp2p and js-libp2p.
 */
final class NoiseAuthentication implements MuxStream.Receiver {
  /** Receives the outcome. Exactly one method is called, once. */
  interface Callback {
    void onAuthenticated(HandshakeResult result);

    void onRejected(WireException cause);

    /** Signals that the channel has ended before the handshake. */
    void onInterrupted(String detail);
  }

  private final MuxStream channel;
  private final Callback callback;
  private @Nullable Handshake handshake;

  NoiseAuthentication(MuxStream channel, Handshake handshake, Callback callback) {
    this.channel = channel;
    this.handshake = handshake;
    this.callback = callback;
  }

  void start() {
    channel.setReceiver(this);
    List<Bytes> out = new ArrayList<>(1);
    Objects.requireNonNull(handshake).start(out);
    out.forEach(channel::write);
  }

  @Override
  public void received(Bytes data) {
    channel.consumed(data.size(), System.nanoTime());
    if (handshake == null) {
      return;
    }
    List<Bytes> out = new ArrayList<>(1);
    HandshakeResult result;
    try {
      result =
          handshake.receive(Unpooled.wrappedBuffer(data.array(), data.offset(), data.size()), out);
    } catch (WireException e) {
      handshake = null;
      callback.onRejected(e);
      return;
    }
    out.forEach(channel::write);
    if (result != null) {
      handshake = null;
      result.channel().close();
      callback.onAuthenticated(result);
    }
  }

  @Override
  public void remoteFinished() {
    interrupt("the remote peer closed the handshake's data channel");
    channel.closeWrite();
  }

  @Override
  public void ended(End end, boolean lost) {
    interrupt(
        (lost ? "the connection was " : "the handshake's data channel was ") + end.sentence());
  }

  private void interrupt(String detail) {
    if (handshake != null) {
      handshake = null;
      callback.onInterrupted(detail);
    }
  }
}
