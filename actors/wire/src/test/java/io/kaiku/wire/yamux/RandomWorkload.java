package io.kaiku.wire.yamux;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Role;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * One side of a session that performs random operations and checks each event against a model of
 * both sides.
 *
 * <p>The model counts bytes. Byte k in one direction of a substream is a function of the stream ID,
 * the direction and k, so the reader can verify every byte.
 */
final class RandomWorkload {
  static final YamuxConfig CONFIG =
      new YamuxConfig(
          new YamuxConfig.Sending(10_000, 50_000, 300_000),
          new YamuxConfig.Windows(1 << 20, 3 << 20),
          new YamuxConfig.Limits(8, 20, 20, 200, 64L << 20));
  private static final int LARGEST_WRITE = 60_000;

  /** The model of one side of a substream. */
  private static final class StreamModel {
    final YamuxStream stream;
    long written;
    long received;
    long consumed;
    boolean finished;
    boolean remoteFinished;
    ErrorCode resetWith;
    End end;

    StreamModel(YamuxStream stream) {
      this.stream = stream;
    }

    boolean isDone() {
      return end != null && (stream.isReset() || consumed == received);
    }
  }

  final YamuxSession session;
  private final Map<Long, StreamModel> models = new TreeMap<>();
  private final ArrayDeque<Bytes> wire = new ArrayDeque<>();
  private final RandomGenerator random;
  private final Role role;
  private RandomWorkload other;
  private long nowNanos;

  RandomWorkload(Role role, RandomGenerator random) {
    this.session = new YamuxSession(role, CONFIG, SessionDriver.UNLIMITED);
    this.random = random;
    this.role = role;
  }

  static void connect(RandomWorkload one, RandomWorkload another) {
    one.other = another;
    another.other = one;
  }

  /** Performs one random operation. */
  void act(long nowNanos) {
    this.nowNanos = nowNanos;
    switch (random.nextInt(14)) {
      case 0 -> open();
      case 1, 2, 3 -> withRandomStream(this::write);
      case 4, 5, 6 ->
          withRandomStream(
              model -> consume(model, random.nextLong(model.received - model.consumed + 1)));
      case 7 -> withRandomStream(model -> model.stream.accept());
      case 8 -> rarely(4, this::finish);
      case 9 -> rarely(20, this::reset);
      case 10 -> session.ping();
      case 11 -> deliver();
      default -> transmit(13 + random.nextInt(100_000));
    }
    pollEvents();
    checkBounds();
  }

  /** Delivers all pending frames to the other side. Returns whether there were any. */
  boolean flush() {
    transmit(1 << 20);
    boolean moved = !wire.isEmpty();
    while (!wire.isEmpty()) {
      deliver();
    }
    other.pollEvents();
    return moved;
  }

  /**
   * Consumes all data and closes all substreams for writing. Returns whether any was still active.
   */
  boolean finishAll() {
    boolean busy = false;
    for (StreamModel model : models.values()) {
      busy |= !model.isDone();
      consume(model, model.received - model.consumed);
      finish(model);
    }
    pollEvents();
    return busy;
  }

  /** Checks that each sender's credit equals the receiver's. No frames may be in flight. */
  void checkCredit() {
    for (StreamModel model : models.values()) {
      StreamModel peer = other.models.get(model.stream.id());
      if (peer != null && model.end == null && peer.end == null && !peer.remoteFinished) {
        assertThat(model.stream.sendCredit).isEqualTo(peer.stream.window.credit());
      }
    }
  }

  /**
   * Checks that every substream has ended, and that those that were not reset delivered all data.
   */
  void checkFinished() {
    assertThat(session.streams()).isZero();
    assertThat(session.unreadBytes).isZero();
    for (StreamModel model : models.values()) {
      assertThat(model.end).isNotNull();
      StreamModel peer = other.models.get(model.stream.id());
      if (model.end.finished() && peer.end.finished()) {
        assertThat(model.received).isEqualTo(peer.written);
      }
    }
  }

  private void open() {
    YamuxStream opened = session.open(nowNanos);
    if (opened != null) {
      models.put(opened.id(), new StreamModel(opened));
    }
  }

  private void withRandomStream(Consumer<StreamModel> operation) {
    List<StreamModel> all = models.values().stream().filter(model -> !model.isDone()).toList();
    if (!all.isEmpty()) {
      operation.accept(all.get(random.nextInt(all.size())));
    }
  }

  private void rarely(int oneIn, Consumer<StreamModel> operation) {
    if (random.nextInt(oneIn) == 0) {
      withRandomStream(operation);
    }
  }

  private void write(StreamModel model) {
    if (!model.stream.isWritable()) {
      return;
    }
    byte[] data = new byte[random.nextInt(random.nextBoolean() ? 100 : LARGEST_WRITE)];
    for (int i = 0; i < data.length; i++) {
      data[i] = pattern(model.stream.id(), role, model.written + i);
    }
    model.written += data.length;
    model.stream.write(Bytes.wrap(data));
  }

  private void consume(StreamModel model, long bytes) {
    model.consumed += bytes;
    model.stream.consumed((int) bytes, nowNanos);
  }

  private void finish(StreamModel model) {
    if (model.end == null) {
      model.finished = true;
      model.stream.closeWrite();
    }
  }

  private void reset(StreamModel model) {
    if (model.end == null) {
      model.resetWith = new ErrorCode(random.nextLong(1L << 32));
      model.stream.reset(model.resetWith);
    }
  }

  private void transmit(int maxBytes) {
    List<Bytes> parts = new ArrayList<>();
    int size = session.transmit(maxBytes, parts, nowNanos);
    assertThat(size).isLessThanOrEqualTo(maxBytes);
    wire.addAll(parts);
    pollEvents();
  }

  private void deliver() {
    Bytes next = wire.poll();
    if (next == null) {
      return;
    }
    int cut = random.nextBoolean() ? next.size() : 1 + random.nextInt(next.size());
    if (cut < next.size()) {
      wire.addFirst(next.slice(cut));
    }
    other.session.receive(next.slice(0, cut), nowNanos);
    other.pollEvents();
  }

  private void pollEvents() {
    for (YamuxEvent event = session.pollEvent(); event != null; event = session.pollEvent()) {
      onEvent(event);
    }
  }

  private void onEvent(YamuxEvent event) {
    switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> {
        assertThat(other.models).containsKey(stream.id());
        assertThat(models.put(stream.id(), new StreamModel(stream))).isNull();
      }
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> received(live(stream), data);
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> {
        StreamModel model = live(stream);
        StreamModel writer = other.models.get(stream.id());
        assertThat(writer.finished).isTrue();
        assertThat(model.received).isEqualTo(writer.written);
        model.remoteFinished = true;
      }
      case YamuxEvent.Writable(YamuxStream stream) ->
          assertThat(live(stream).stream.queuedBytes())
              .isLessThanOrEqualTo(CONFIG.sending().streamQueueBytes() / 2);
      case YamuxEvent.Ended(YamuxStream stream, End end, boolean lost) -> {
        assertThat(lost).isFalse();
        ended(live(stream), end);
      }
      case YamuxEvent.CanOpen mayOpen -> {}
      case YamuxEvent.PingAcknowledged(long rttNanos) -> assertThat(rttNanos).isPositive();
      case YamuxEvent.GoingAway goingAway -> throw new AssertionError(event);
      case YamuxEvent.SessionEnded ended -> throw new AssertionError(event);
    }
  }

  private StreamModel live(YamuxStream stream) {
    StreamModel model =
        Objects.requireNonNull(models.get(stream.id()), "an event of an unknown substream");
    assertThat(model.stream).isSameAs(stream);
    assertThat(model.end).as("an event after the end").isNull();
    return model;
  }

  private void received(StreamModel model, Bytes data) {
    assertThat(model.remoteFinished).isFalse();
    for (int i = 0; i < data.size(); i++) {
      if (data.at(i) != pattern(model.stream.id(), other.role, model.received + i)) {
        throw new AssertionError(model.stream + ": byte " + (model.received + i) + " is wrong");
      }
    }
    model.received += data.size();
    assertThat(model.received).isLessThanOrEqualTo(other.models.get(model.stream.id()).written);
  }

  private void ended(StreamModel model, End end) {
    model.end = end;
    if (end.finished()) {
      assertThat(model.finished && model.remoteFinished).isTrue();
      return;
    }
    StreamModel resetter = end.by() == End.By.US ? model : other.models.get(model.stream.id());
    ErrorCode expected = resetter == null ? ErrorCode.RESOURCE_LIMIT_EXCEEDED : resetter.resetWith;
    assertThat(end.code()).isEqualTo(expected);
  }

  private void checkBounds() {
    long unread = 0;
    for (StreamModel model : models.values()) {
      YamuxStream stream = model.stream;
      assertThat(stream.queuedBytes())
          .isLessThan(CONFIG.sending().streamQueueBytes() + LARGEST_WRITE);
      assertThat(stream.window.size()).isBetween(YamuxConfig.INITIAL_WINDOW, 1 << 20);
      assertThat(stream.window.unread()).isLessThanOrEqualTo(stream.window.size());
      unread += stream.isReset() ? 0 : stream.window.unread();
    }
    assertThat(session.unreadBytes).isEqualTo(unread);
    assertThat(session.streams()).isLessThanOrEqualTo(40);
  }

  private static byte pattern(long id, Role writer, long at) {
    long salt = writer == Role.INITIATOR ? 0 : 17;
    return (byte) (id * 31 + salt + at + (at >> 8));
  }
}
