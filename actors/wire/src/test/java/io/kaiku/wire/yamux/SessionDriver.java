package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Drives one session, with the test acting as the remote peer by sending and inspecting frames. */
final class SessionDriver {
  static final int SYN = 1;
  static final int ACK = 2;
  static final int FIN = 4;
  static final int RST = 8;

  /** A budget that grants every reservation. */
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

  /** Returns a server session that uses the given budget. */
  static SessionDriver sharing(ReceiveBudget shared) {
    return new SessionDriver(new YamuxSession(Role.RESPONDER, YamuxConfig.defaults(), shared));
  }

  /** Returns a server session, so the substreams that the test opens have odd IDs. */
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

  SessionDriver receive(ReferenceFrame... frames) {
    return receive(ReferenceFrame.encode(frames));
  }

  SessionDriver receive(Bytes bytes) {
    session.receive(bytes, nowNanos);
    return this;
  }

  /** Returns how often a violation occurred since the last call. */
  long violationCount(YamuxSession.Violation violation) {
    return session.drainViolations().getOrDefault(violation, 0L);
  }

  YamuxStream open() {
    return Objects.requireNonNull(session.open(nowNanos));
  }

  /** Opens an outbound substream and acknowledges it. */
  YamuxStream established() {
    YamuxStream stream = open();
    sent();
    receive(ReferenceFrame.window(ACK, stream.id(), 0));
    return stream;
  }

  /** Returns the substream of the next event, which must be {@code Opened}. */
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

  /** Transmits and returns all pending frames. */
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
