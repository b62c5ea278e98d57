package io.kaiku.lab.bench.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.Deque;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy on loopback that delays all bytes, to emulate a WAN link. It shares the cores with
 * the systems that it measures, so it copies nothing. It runs until the process exits.
 */
public final class DelayProxy {
  private static final int BLOCK_BYTES = 256 << 10;

  /** A block with less room is left, so that no read is cut short. */
  private static final int MIN_READ_BYTES = 32 << 10;

  /** The most delayed chunks. They hold more than the flow-control window of any contender. */
  private static final int MAX_QUEUED_CHUNKS = 16_384;

  /** How far a direction with a limited rate may catch up after a pause. */
  private static final long BURST_NANOS = 5_000_000;

  private static final Deque<ByteBuffer> FREE_BLOCKS = new ConcurrentLinkedDeque<>();

  private DelayProxy() {}

  /**
   * The properties of a link.
   *
   * @param megabits the highest rate of each direction of a connection, or 0 for any
   * @param bytes counts the bytes of both directions
   */
  public record EmulatedLink(long delayNanos, int megabits, LongAdder bytes) {
    /** Returns a link that has counted no bytes yet. */
    public static EmulatedLink of(int roundTripMs, int megabits) {
      return new EmulatedLink(
          TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2, megabits, new LongAdder());
    }
  }

  /**
   * A chunk and the time at which to forward it.
   *
   * @param bytes null at the end of the stream
   * @param block the block whose last chunk this is, or null
   */
  private record Delayed(@Nullable ByteBuffer bytes, long atNanos, @Nullable ByteBuffer block) {}

  /**
   * Starts a proxy for a multiaddr, a URL or a bare port, and returns the same address with the
   * proxy's port.
   */
  public static String start(String address, int roundTripMs) throws IOException {
    return start(address, EmulatedLink.of(roundTripMs, 0));
  }

  /** Starts a proxy that may also limit the rate, and counts the bytes. */
  public static String start(String address, EmulatedLink link) throws IOException {
    String port = address.replaceFirst("^.*(/tcp/|:)", "").replaceFirst("/.*", "");
    InetAddress loopback = InetAddress.getLoopbackAddress();
    var target = new InetSocketAddress(loopback, Integer.parseInt(port));
    var listening = ServerSocketChannel.open().bind(new InetSocketAddress(loopback, 0));
    Thread.ofPlatform().daemon().start(() -> accept(listening, target, link));
    return address.replaceFirst("\\b" + port + "\\b", "" + listening.socket().getLocalPort());
  }

  private static void accept(
      ServerSocketChannel listening, InetSocketAddress target, EmulatedLink link) {
    try {
      while (true) {
        SocketChannel client = listening.accept();
        SocketChannel server;
        try {
          server = SocketChannel.open(target);
        } catch (ConnectException notStarted) {
          client.close();
          continue;
        }
        client.setOption(StandardSocketOptions.TCP_NODELAY, true);
        server.setOption(StandardSocketOptions.TCP_NODELAY, true);
        var openDirections = new AtomicInteger(2);
        forward(client, server, link, openDirections);
        forward(server, client, link, openDirections);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void forward(
      SocketChannel from, SocketChannel to, EmulatedLink link, AtomicInteger openDirections) {
    BlockingQueue<Delayed> queue = new LinkedBlockingQueue<>(MAX_QUEUED_CHUNKS);
    Thread.ofPlatform().daemon().start(() -> read(from, queue, link));
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              if (!write(queue, to) || openDirections.decrementAndGet() == 0) {
                close(from, to);
                queue.clear();
              }
            });
  }

  private static void read(SocketChannel from, BlockingQueue<Delayed> queue, EmulatedLink link) {
    long freeNanos = System.nanoTime();
    try {
      ByteBuffer block = newBlock();
      for (int size; (size = from.read(block)) >= 0; ) {
        link.bytes.add(size);
        if (link.megabits > 0) {
          long lateNanos = Math.max(0, System.nanoTime() - BURST_NANOS - freeNanos);
          freeNanos += lateNanos + size * 8_000L / link.megabits;
          Parking.until(freeNanos);
        }
        boolean isFull = block.remaining() < MIN_READ_BYTES;
        queue.put(
            new Delayed(
                block.slice(block.position() - size, size),
                System.nanoTime() + link.delayNanos,
                isFull ? block : null));
        block = isFull ? newBlock() : block;
      }
      queue.put(new Delayed(null, System.nanoTime() + link.delayNanos, null));
    } catch (IOException | InterruptedException e) {
      queue.clear();
      queue.add(new Delayed(null, System.nanoTime(), null));
    }
  }

  /** Returns whether the whole stream has been written. */
  private static boolean write(BlockingQueue<Delayed> queue, SocketChannel to) {
    try {
      while (true) {
        Delayed next = queue.take();
        Parking.until(next.atNanos);
        if (next.bytes == null) {
          to.shutdownOutput();
          return true;
        }
        to.write(next.bytes);
        if (next.block != null) {
          FREE_BLOCKS.push(next.block.clear());
        }
      }
    } catch (IOException | InterruptedException e) {
      return false;
    }
  }

  private static ByteBuffer newBlock() {
    ByteBuffer free = FREE_BLOCKS.poll();
    return free == null ? ByteBuffer.allocateDirect(BLOCK_BYTES) : free;
  }

  private static void close(SocketChannel first, SocketChannel second) {
    try (first) {
      second.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
