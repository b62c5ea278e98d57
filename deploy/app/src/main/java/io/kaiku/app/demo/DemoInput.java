package io.kaiku.app.demo;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The source of the demo's events: a file, stdin, or an endless stream of generated orders. A
 * separate thread reads ahead, because reading may block for a long time.
 */
final class DemoInput {
  private static final int READ_AHEAD = 256;
  private static final int MAX_LINE_BYTES = 4 << 20;
  private static final String[] ITEMS = {
    "espresso", "teapot", "notebook", "lamp", "bicycle bell", "umbrella", "chess set", "kettle"
  };

  /** The events that have been read ahead. An empty value marks the end of the input. */
  private final BlockingQueue<Optional<String>> events = new ArrayBlockingQueue<>(READ_AHEAD);

  private volatile @Nullable IOException failure;
  private boolean exhausted;

  private DemoInput(Input input) {
    Thread.ofPlatform().daemon().name("demo-input").start(() -> read(input));
  }

  /** Opens a file, stdin for {@code -}, or the generated orders for null. */
  static DemoInput open(@Nullable String input) throws IOException {
    if (input == null) {
      return new DemoInput(
          sink -> {
            for (var orders = orders().iterator(); orders.hasNext(); ) {
              sink.put(Optional.of(orders.next()));
            }
          });
    }
    var in =
        input.equals("-")
            ? new FileInputStream(FileDescriptor.in)
            : Files.newInputStream(Path.of(input));
    return new DemoInput(
        sink -> {
          try (var lines = TextReader.ofPayloads(in, MAX_LINE_BYTES)) {
            for (var line = lines.nextLine(); line != null; line = lines.nextLine()) {
              sink.put(Optional.of(line.bytes().utf8()));
            }
          }
        });
  }

  /** Produces the events, blocking while the queue is full. */
  private interface Input {
    void copyTo(BlockingQueue<Optional<String>> sink) throws IOException, InterruptedException;
  }

  /** Generates the same sequence of JSON orders in every run. */
  private static Stream<String> orders() {
    var random = new SplittableRandom(1);
    return Stream.iterate(1L, number -> number + 1)
        .map(
            number ->
                String.format(
                    Locale.ROOT,
                    "{\"order\":\"shop-%d\",\"item\":\"%s\",\"quantity\":%d,\"cents\":%d}",
                    number,
                    ITEMS[random.nextInt(ITEMS.length)],
                    random.nextInt(1, 6),
                    random.nextInt(100, 50_000)));
  }

  /**
   * Returns the next event, or null after the timeout or at the end of the input.
   *
   * @throws IOException if the input cannot be read
   */
  @Nullable String poll(long nanos) throws IOException {
    try {
      Optional<String> event = events.poll(nanos, TimeUnit.NANOSECONDS);
      if (event == null || event.isPresent()) {
        return event == null ? null : event.get();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    exhausted = true;
    var cause = failure;
    if (cause != null) {
      throw new IOException("cannot read the input: " + Causes.describe(cause), cause);
    }
    return null;
  }

  /** Returns whether the end of the input has been reached. */
  boolean isExhausted() {
    return exhausted;
  }

  private void read(Input input) {
    try {
      try {
        input.copyTo(events);
      } catch (IOException e) {
        failure = e;
      }
      events.put(Optional.empty());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
