package io.kaiku.resume.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Two sessions, their applications, and carriers that can be cut at any byte. */
final class ResumeWorld {
  static final long TIMEOUT_MS = 60_000;

  final Side opener;
  final Side acceptor;
  final List<Side> sides;

  /** The ends of all carriers that can still do something. */
  final List<CarrierEnd> ends = new ArrayList<>();

  long nowMs;
  boolean reachable = true;

  /** One end of a carrier. */
  final class CarrierEnd {
    final Side side;
    final Deque<Bytes> input = new ArrayDeque<>();
    private final ResumeDecoder decoder = new ResumeDecoder();
    private CarrierEnd other = this;
    private boolean routed;
    private boolean finished;
    boolean cut;

    CarrierEnd(Side side) {
      this.side = side;
      ends.add(this);
    }

    /** Loses what is in flight. Neither side knows until it is notified. */
    void cut() {
      for (CarrierEnd end : List.of(this, other)) {
        end.cut = true;
        end.input.clear();
      }
    }

    void notifyOfCut() {
      ends.remove(this);
      side.session.onCarrierEnded(this, new End(End.By.NETWORK, ErrorCode.NO_ERROR, ""), nowMs);
    }

    void send(Bytes bytes) {
      if (!cut) {
        other.input.add(bytes);
      }
    }

    /**
     * Delivers a part of the next write, or the end of the input. Returns false if there is
     * neither.
     */
    boolean deliver(int maxBytes) throws MalformedException {
      Bytes chunk = input.poll();
      if (chunk == null) {
        if (cut || !other.finished) {
          return false;
        }
        ends.remove(this);
        finished |= side.session.onCarrierEnded(this, End.FINISHED, nowMs);
        return true;
      }
      if (chunk.size() > maxBytes) {
        input.addFirst(chunk.slice(maxBytes));
      }
      decoder.feed(chunk.slice(0, Math.min(maxBytes, chunk.size())));
      for (var frame = decoder.poll(); frame != null; frame = decoder.poll()) {
        if (routed) {
          side.session.onFrame(this, frame, nowMs);
        } else {
          routed = true;
          route(frame);
        }
      }
      return true;
    }

    private void route(ResumeFrame first) {
      if (first instanceof ResumeFrame.Open) {
        side.session.accept(this);
      } else if (side.released) {
        send(new ResumeFrame.Reset(ResumeSession.UNKNOWN).encode());
        finished = true;
      } else {
        side.session.onProposal(this, (ResumeFrame.Resume) first, nowMs);
      }
    }
  }

  /** A session and its application, which checks each byte. */
  final class Side implements ResumeSession.Host<CarrierEnd> {
    final ResumeSession<CarrierEnd> session;
    long written;
    long received;
    long unread;
    long reserved;
    long budget = Long.MAX_VALUE;
    int connects;
    boolean wantsCarrier;
    boolean finishing;
    boolean sawFin;
    boolean released;
    @Nullable End end;

    private final boolean isReadAtOnce;

    Side(Direction direction, boolean isReadAtOnce) {
      this.isReadAtOnce = isReadAtOnce;
      session = new ResumeSession<>(7, direction, TIMEOUT_MS, isReadAtOnce, this);
    }

    @Override
    public void release(int bytes) {
      reserved -= bytes;
    }

    Side other() {
      return equals(opener) ? acceptor : opener;
    }

    void write(int size) {
      byte[] bytes = new byte[size];
      for (int i = 0; i < size; i++) {
        bytes[i] = byteAt(written++);
      }
      session.write(Bytes.wrap(bytes));
    }

    void finish() {
      finishing = true;
      session.finish();
    }

    void read(long maxBytes) {
      int bytes = (int) Math.min(unread, maxBytes);
      unread -= bytes;
      session.consumed(bytes);
    }

    /** Makes one write to the carrier, and returns false if there is none to make. */
    boolean flush() {
      CarrierEnd carrier = session.carrier();
      if (carrier == null || carrier.finished) {
        return false;
      }
      Bytes chunk = session.poll();
      if (chunk != null) {
        carrier.send(chunk);
      }
      carrier.finished = session.isOutputComplete();
      return chunk != null || carrier.finished;
    }

    boolean connectIfWanted() {
      boolean connects = wantsCarrier && reachable && session.needsCarrier();
      wantsCarrier = false;
      if (connects) {
        move();
      }
      return connects;
    }

    void move() {
      session.resumeOn(newCarrier(), nowMs);
    }

    CarrierEnd newCarrier() {
      var near = new CarrierEnd(this);
      near.other = new CarrierEnd(other());
      near.other.other = near;
      near.routed = true;
      return near;
    }

    @Override
    public void connect() {
      connects++;
      wantsCarrier = true;
    }

    @Override
    public void drop(CarrierEnd carrier) {
      carrier.cut();
    }

    @Override
    public boolean reserve(int bytes) {
      boolean fits = bytes <= budget - reserved;
      reserved += fits ? bytes : 0;
      return fits;
    }

    @Override
    public void onConfirmed() {}

    @Override
    public void onData(Bytes data) {
      for (int i = 0; i < data.size(); i++) {
        if (data.at(i) != byteAt(received++)) {
          throw new AssertionError("byte " + (received - 1) + " is wrong");
        }
      }
      unread += data.size();
      if (isReadAtOnce) {
        read(Long.MAX_VALUE);
      }
      assertThat(unread).isLessThanOrEqualTo(ResumeWindow.INITIAL_BYTES + reserved);
    }

    @Override
    public void onFin() {
      assertThat(sawFin).isFalse();
      assertThat(other().finishing).isTrue();
      assertThat(received).isEqualTo(other().written);
      sawFin = true;
    }

    @Override
    public void onEnded(End reason) {
      assertThat(end).isNull();
      assertThat(!reason.finished() || (sawFin && other().sawFin)).isTrue();
      end = reason;
    }

    @Override
    public void onReleased() {
      assertThat(released).isFalse();
      assertThat(end).isNotNull();
      released = true;
    }
  }

  ResumeWorld() throws MalformedException {
    this(false);
  }

  ResumeWorld(boolean isReadAtOnce) throws MalformedException {
    opener = new Side(Direction.OUTBOUND, isReadAtOnce);
    acceptor = new Side(Direction.INBOUND, isReadAtOnce);
    sides = List.of(opener, acceptor);
    CarrierEnd first = opener.newCarrier();
    opener.session.open(first, "/test/1", nowMs);
    opener.flush();
    first.other.deliver(Integer.MAX_VALUE);
    acceptor.flush();
    first.deliver(Integer.MAX_VALUE);
  }

  private static byte byteAt(long offset) {
    return (byte) ((offset * 0x9e3779b97f4a7c15L) >>> 56);
  }

  CarrierEnd carrierOf(Side side) {
    return Objects.requireNonNull(side.session.carrier());
  }

  void advance(long ms) {
    nowMs += ms;
    sides.forEach(side -> side.session.tick(nowMs));
  }

  /** Lets each part make one step, and returns false if none could. */
  boolean round() throws MalformedException {
    boolean active = false;
    for (Side side : sides) {
      active |= side.connectIfWanted();
      active |= side.flush();
    }
    for (CarrierEnd end : List.copyOf(ends)) {
      active |= end.deliver(Integer.MAX_VALUE);
    }
    return active;
  }

  /** Runs without time passing, while nothing is read and no cut is noticed. */
  void settle() throws MalformedException {
    for (int i = 0; round(); i++) {
      assertThat(i).as("rounds without an end").isLessThan(100_000);
    }
  }

  /** Runs without faults until both sessions are released. */
  void runToTheEnd() throws MalformedException {
    for (int i = 0; !opener.released || !acceptor.released; i++) {
      assertThat(i).as("rounds without an end").isLessThan(100_000);
      List.copyOf(ends).stream().filter(end -> end.cut).forEach(CarrierEnd::notifyOfCut);
      sides.forEach(side -> side.read(Long.MAX_VALUE));
      if (!round()) {
        advance(250);
      }
    }
  }
}
