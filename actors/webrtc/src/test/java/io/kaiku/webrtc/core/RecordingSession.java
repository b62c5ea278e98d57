package io.kaiku.webrtc.core;

import io.kaiku.kernel.net.End;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.wire.MuxStream;
import io.kaiku.wire.yamux.YamuxConfig;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/** A session in virtual time, with everything that it has put out. */
final class RecordingSession implements DataChannelSession.Listener {
  final FairMemoryBudget memory;
  final DataChannelSession session;
  final ArrayDeque<byte[]> packets = new ArrayDeque<>();
  final ArrayDeque<RecordingStream> inbound = new ArrayDeque<>();
  final List<String> incidents = new ArrayList<>();
  Consumer<RecordingStream> onInbound = inbound::add;
  RecordingStream handshake;
  long rttNanos;
  End end;
  boolean closed;

  private final LongSupplier clock;

  RecordingSession(boolean dialer, long budget, LongSupplier clock) {
    this.clock = clock;
    this.memory = new FairMemoryBudget(budget);
    var random = new SplittableRandom(dialer ? 1 : 2);
    this.session =
        new DataChannelSession(
            dialer, YamuxConfig.defaults(), 15_000, memory, random, this, clock.getAsLong());
    session.start();
  }

  RecordingStream open() {
    MuxStream stream = session.open();
    return stream == null ? null : new RecordingStream(stream, clock);
  }

  @Override
  public void transmit(byte[] packet) {
    packets.add(packet);
  }

  @Override
  public void onConnected(MuxStream handshakeChannel) {
    handshake = new RecordingStream(handshakeChannel, clock);
  }

  @Override
  public void onInboundStream(MuxStream stream) {
    onInbound.accept(new RecordingStream(stream, clock));
  }

  @Override
  public void onCanOpen() {}

  @Override
  public void onHeartbeatAck(long nonce) {}

  @Override
  public void onPingAck(long rtt) {
    rttNanos = rtt;
  }

  @Override
  public void onIncident(String name, String detail) {
    incidents.add(name + ": " + detail);
  }

  @Override
  public void onEnded(End reason) {
    end = reason;
  }

  @Override
  public void onClosed() {
    if (closed || end == null) {
      throw new AssertionError("the session closed twice, or before it ended");
    }
    closed = true;
  }
}
