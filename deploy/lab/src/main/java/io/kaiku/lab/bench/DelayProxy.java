package io.kaiku.lab.bench;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;

/**
 * A way to a TCP port of this machine on which all bytes take their time; ends with the process.
 */
final class DelayProxy {
  private static final int READ = 256 << 10;

  /** With reads of their full size 512 MiB, which no window of a contender reaches. */
  private static final int MOST_UNDER_WAY = 2_048;

  private DelayProxy() {}

  /** Bytes that have arrived, and when they may go on; none at the end. */
  private record Delayed(Bytes bytes, long atNanos) {}

  /** The same address behind a link: a multiaddr, or a port alone. */
  static String to(String address, long delayNanos) throws IOException {
    String port = address.replaceFirst("^.*/tcp/", "").replaceFirst("/.*", "");
    InetAddress here = InetAddress.getLoopbackAddress();
    var target = new InetSocketAddress(here, Integer.parseInt(port));
    var listening = new ServerSocket(0, 0, here);
    Thread.startVirtualThread(() -> accept(listening, target, delayNanos));
    return address.replaceFirst("\\b" + port + "\\b", "" + listening.getLocalPort());
  }

  private static void accept(ServerSocket listening, InetSocketAddress target, long delayNanos) {
    try {
      while (true) {
        var near = listening.accept();
        var far = new Socket(target.getAddress(), target.getPort());
        near.setTcpNoDelay(true);
        far.setTcpNoDelay(true);
        carry(near, far, delayNanos);
        carry(far, near, delayNanos);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void carry(Socket from, Socket to, long delayNanos) {
    BlockingQueue<Delayed> underWay = new LinkedBlockingQueue<>(MOST_UNDER_WAY);
    Thread.startVirtualThread(
        () -> {
          byte[] buffer = new byte[READ];
          try (from) {
            int size;
            do {
              size = Math.max(0, from.getInputStream().read(buffer));
              underWay.put(
                  new Delayed(
                      Bytes.wrap(Arrays.copyOf(buffer, size)), System.nanoTime() + delayNanos));
            } while (size > 0);
          } catch (IOException | InterruptedException e) {
            underWay.clear();
            underWay.add(new Delayed(Bytes.EMPTY, System.nanoTime()));
          }
        });
    Thread.startVirtualThread(
        () -> {
          try (to) {
            for (var next = underWay.take(); !next.bytes.isEmpty(); next = underWay.take()) {
              for (long left = next.atNanos - System.nanoTime();
                  left > 0;
                  left = next.atNanos - System.nanoTime()) {
                LockSupport.parkNanos(left);
              }
              to.getOutputStream()
                  .write(next.bytes.array(), next.bytes.offset(), next.bytes.size());
            }
          } catch (IOException | InterruptedException e) {
            return; // the reader hears of it, too
          }
        });
  }
}
