package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** One session whose peer is the test: it speaks in frames and reads frames. */
final class SessionDriver {
  static final int SYN = 1;
  static final int ACK = 2;
  static final int FIN = 4;
  static final int RST = 8;

  /** For a session that shares nothing. */
  static final ReceiveBudget UNLIMITED =
      new ReceiveBudget() {
        @Override
        public boolean reserve(long bytes, long held) {
          return true;
        }

        @Override
        public boolean reserveGrowth(long bytes, long held) {
          return true;
        }

        @Override
        public void release(long bytes) {}
      };

  final YamuxSession session;
  long nowNanos;

  private SessionDriver(YamuxSession session) {
    this.session = session;
  }

  /** A server that shares memory with others. */
  static SessionDriver sharing(ReceiveBudget shared) {
    return new SessionDriver(new YamuxSession(Role.RESPONDER, YamuxConfig.defaults(), shared));
  }

  /** A server, so that the test opens odd substreams. */
  static SessionDriver server() {
    return server(YamuxConfig.defaults());
  }

  static SessionDriver server(YamuxConfig config) {
    return new SessionDriver(new YamuxSession(Role.RESPONDER, config, UNLIMITED));
  }

  static SessionDriver client() {
    return client(YamuxConfig.defaults());
  }

  static SessionDriver client(YamuxConfig config) {
    return new SessionDriver(new YamuxSession(Role.INITIATOR, config, UNLIMITED));
  }

  SessionDriver hear(ReferenceFrame... frames) {
    return hear(ReferenceFrame.encode(frames));
  }

  SessionDriver hear(Bytes bytes) {
    session.receive(bytes, nowNanos);
    return this;
  }

  /** How often an offence was committed since the last time that this was asked. */
  long take(YamuxSession.Violation offence) {
    return session.drainViolations().getOrDefault(offence, 0L);
  }

  YamuxStream open() {
    return Objects.requireNonNull(session.open(nowNanos));
  }

  /** An outbound substream that the peer has heard of and acknowledged. */
  YamuxStream established() {
    YamuxStream stream = open();
    sent();
    hear(ReferenceFrame.window(ACK, stream.id(), 0));
    return stream;
  }

  /** The next event, which must be an inbound substream. */
  YamuxStream opened() {
    return ((YamuxEvent.Opened) Objects.requireNonNull(session.pollEvent(), "no event")).stream();
  }

  List<YamuxEvent> events() {
    List<YamuxEvent> events = new ArrayList<>();
    for (YamuxEvent event = session.pollEvent(); event != null; event = session.pollEvent()) {
      events.add(event);
    }
    return events;
  }

  /** Everything that the session transmits now. */
  List<ReferenceFrame> sent() {
    return sent(1 << 20);
  }

  List<ReferenceFrame> sent(int maxBytes) {
    List<Bytes> out = new ArrayList<>();
    int size;
    do {
      int before = out.size();
      size = session.transmit(maxBytes, out, nowNanos);
      int parts = out.subList(before, out.size()).stream().mapToInt(Bytes::size).sum();
      if (size != parts || size > maxBytes) {
        throw new AssertionError(
            size + " bytes transmitted of at most " + maxBytes + ", parts of " + parts);
      }
    } while (size > 0);
    return ReferenceFrame.decode(Bytes.join(out.toArray(Bytes[]::new)));
  }

  static Bytes zeros(int size) {
    return Bytes.wrap(new byte[size]);
  }
}
