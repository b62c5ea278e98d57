package io.kaiku.lab.bench;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;

/**
 * A TCP proxy on loopback that delays all bytes, to emulate a WAN link. It runs until the process
 * exits.
 */
final class DelayProxy {
  private static final int READ_BYTES = 256 << 10;

  /**
   * The maximum number of delayed chunks. Full chunks add up to 512 MiB, which is more than the
   * flow-control window of any contender.
   */
  private static final int MAX_QUEUED_CHUNKS = 2_048;

  private DelayProxy() {}

  /** A chunk and the time at which to forward it. An empty chunk marks the end of the stream. */
  private record Delayed(Bytes bytes, long atNanos) {}

  /**
   * Starts a proxy for a multiaddr, a URL or a bare port, and returns the same address with the
   * proxy's port.
   */
  static String start(String address, long delayNanos) throws IOException {
    return start(address, delayNanos, new LongAdder());
  }

  /** Starts a proxy that counts the bytes of both directions. */
  static String start(String address, long delayNanos, LongAdder bytes) throws IOException {
    String port = address.replaceFirst("^.*(/tcp/|:)", "").replaceFirst("/.*", "");
    InetAddress loopback = InetAddress.getLoopbackAddress();
    var target = new InetSocketAddress(loopback, Integer.parseInt(port));
    var listening = new ServerSocket(0, 0, loopback);
    Thread.startVirtualThread(() -> accept(listening, target, delayNanos, bytes));
    return address.replaceFirst("\\b" + port + "\\b", "" + listening.getLocalPort());
  }

  private static void accept(
      ServerSocket listening, InetSocketAddress target, long delayNanos, LongAdder bytes) {
    try {
      while (true) {
        var client = listening.accept();
        Socket server;
        try {
          server = new Socket(target.getAddress(), target.getPort());
        } catch (ConnectException notStarted) {
          client.close();
          continue;
        }
        client.setTcpNoDelay(true);
        server.setTcpNoDelay(true);
        forward(client, server, delayNanos, bytes);
        forward(server, client, delayNanos, bytes);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void forward(Socket from, Socket to, long delayNanos, LongAdder bytes) {
    BlockingQueue<Delayed> queue = new LinkedBlockingQueue<>(MAX_QUEUED_CHUNKS);
    Thread.startVirtualThread(
        () -> {
          byte[] buffer = new byte[READ_BYTES];
          try (from) {
            int size;
            do {
              size = Math.max(0, from.getInputStream().read(buffer));
              bytes.add(size);
              queue.put(
                  new Delayed(
                      Bytes.wrap(Arrays.copyOf(buffer, size)), System.nanoTime() + delayNanos));
            } while (size > 0);
          } catch (IOException | InterruptedException e) {
            queue.clear();
            queue.add(new Delayed(Bytes.EMPTY, System.nanoTime()));
          }
        });
    Thread.startVirtualThread(
        () -> {
          try (to) {
            for (var next = queue.take(); !next.bytes.isEmpty(); next = queue.take()) {
              for (long left = next.atNanos - System.nanoTime();
                  left > 0;
                  left = next.atNanos - System.nanoTime()) {
                LockSupport.parkNanos(left);
              }
              to.getOutputStream()
                  .write(next.bytes.array(), next.bytes.offset(), next.bytes.size());
            }
          } catch (IOException | InterruptedException e) {
            return; // the reading thread sees the closed socket too
          }
        });
  }
}
