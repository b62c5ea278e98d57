package io.kaiku.streams.link;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.net.ByteLink;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A cable with a rate, which flips and drops bytes, and can be unplugged. */
final class NoisyLine {

  private static final int CHUNK_BYTES = 48;

  /** The bytes that each end has sent. */
  final List<AtomicLong> sent = List.of(new AtomicLong(), new AtomicLong());

  /** One in this many bytes is damaged. */
  volatile int damageInterval = Integer.MAX_VALUE;

  private final int bitsPerSecond;
  private final List<BlockingQueue<ByteLink.Streams>> sockets =
      List.of(new LinkedBlockingQueue<>(), new LinkedBlockingQueue<>());
  private final List<AutoCloseable> plugged = new ArrayList<>();
  private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();

  NoisyLine(int bitsPerSecond) {
    this.bitsPerSecond = bitsPerSecond;
  }

  /** Returns an end of the pipes that {@link #plugPipes} creates. */
  ByteLink end(int index) {
    return () -> {
      try {
        return sockets.get(index).take();
      } catch (InterruptedException e) {
        throw new IOException("the peer has stopped", e);
      }
    };
  }

  void plugPipes() throws IOException {
    List<ByteLink.Streams> ends = new ArrayList<>();
    for (BlockingQueue<ByteLink.Streams> socket : sockets) {
      Pipe up = Pipe.open();
      Pipe down = Pipe.open();
      socket.add(
          new ByteLink.Streams(
              Channels.newInputStream(down.source()), Channels.newOutputStream(up.sink())));
      ends.add(
          new ByteLink.Streams(
              Channels.newInputStream(up.source()), Channels.newOutputStream(down.sink())));
      plugged.addAll(List.of(up.source(), down.sink()));
    }
    connect(ends);
  }

  /** Creates two pseudo-terminals with these paths. */
  void plugTerminals(Path one, Path other) throws IOException {
    List<ByteLink.Streams> ends = new ArrayList<>();
    for (Path path : List.of(one, other)) {
      var socat = new ChildProcess(new ProcessBuilder("socat", "PTY,rawer,link=" + path, "STDIO"));
      plugged.add(socat);
      Wait.until("the terminal exists", () -> Files.exists(path));
      ends.add(
          new ByteLink.Streams(
              socat.process().getInputStream(), socat.process().getOutputStream()));
    }
    connect(ends);
  }

  private void connect(List<ByteLink.Streams> ends) {
    for (int from = 0; from < 2; from++) {
      int index = from;
      Thread.ofPlatform()
          .daemon()
          .start(() -> carry(index, ends.get(index).in(), ends.get(1 - index).out()));
    }
  }

  private void carry(int from, InputStream in, OutputStream out) {
    var random = new Random(from);
    byte[] chunk = new byte[CHUNK_BYTES];
    try {
      random.nextBytes(chunk);
      out.write(chunk); // A modem greets, or a plug rattles.
      long freeNanos = System.nanoTime();
      for (int size = in.read(chunk); size >= 0; size = in.read(chunk)) {
        sent.get(from).addAndGet(size);
        freeNanos =
            Math.max(freeNanos, System.nanoTime() - 5_000_000)
                + 10_000_000_000L * size / bitsPerSecond;
        Wait.result(clock.schedule(() -> {}, freeNanos - System.nanoTime(), TimeUnit.NANOSECONDS));
        for (int at = 0; at < size; at++) {
          boolean isDamaged = random.nextInt(damageInterval) == 0;
          if (!isDamaged || random.nextBoolean()) {
            out.write(isDamaged ? chunk[at] ^ (1 << random.nextInt(8)) : chunk[at]);
          }
        }
        out.flush();
      }
    } catch (IOException | RejectedExecutionException unplugged) {
      return;
    }
  }

  long total() {
    return sent.getFirst().get() + sent.getLast().get();
  }

  void unplug() throws Exception {
    for (AutoCloseable part : plugged) {
      part.close();
    }
    plugged.clear();
  }

  void close() throws Exception {
    unplug();
    clock.shutdown();
  }
}
