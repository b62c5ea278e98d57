package io.kaiku.streams.bus;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.netty.socket.DedicatedSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** A TCP proxy in front of a border node, which can harm the dedicated sockets that cross it. */
final class FaultyLink implements AutoCloseable {
  enum Fault {
    NONE,
    CLOSE,
    DISCARD,
    /** Discards all that follows the token and its response. */
    DISCARD_LATER,
    ALTER
  }

  final AtomicInteger dedicatedSockets = new AtomicInteger();
  final AtomicInteger discarded = new AtomicInteger();
  final AtomicLong dedicatedBytes = new AtomicLong();
  volatile Fault fault = Fault.NONE;

  /** The first bytes of the latest dedicated socket. */
  volatile byte[] greeting = new byte[0];

  private final ServerSocket listening = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
  private final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();

  FaultyLink() throws IOException {}

  String address() {
    return "/ip4/127.0.0.1/tcp/" + listening.getLocalPort();
  }

  void routeTo(Multiaddr target) {
    int port = target.port(Protocol.TCP).orElseThrow();
    Thread.startVirtualThread(
        () -> {
          try {
            while (true) {
              Socket client = listening.accept();
              var server = new Socket(InetAddress.getLoopbackAddress(), port);
              sockets.add(client);
              sockets.add(server);
              var isDedicated = new AtomicBoolean();
              Thread.startVirtualThread(() -> copy(client, server, isDedicated));
              Thread.startVirtualThread(() -> copy(server, client, isDedicated));
            }
          } catch (IOException closed) {
            return;
          }
        });
  }

  private void copy(Socket from, Socket to, AtomicBoolean isDedicated) {
    byte[] buffer = new byte[65_536];
    try (from;
        to) {
      for (int size, reads = 0; (size = from.getInputStream().read(buffer)) > 0; reads++) {
        if (size < 100
            && new String(buffer, 0, size, StandardCharsets.ISO_8859_1)
                .contains(DedicatedSockets.PROTOCOL)
            && isDedicated.compareAndSet(false, true)) {
          greeting = Arrays.copyOf(buffer, size);
          dedicatedSockets.incrementAndGet();
        }
        Fault current = isDedicated.get() ? fault : Fault.NONE;
        if (current == Fault.CLOSE) {
          return;
        }
        if (current == Fault.ALTER && size > 1_000) {
          buffer[size / 2]++;
        }
        if (current == Fault.DISCARD_LATER && reads > 0) {
          discarded.incrementAndGet();
        } else if (current != Fault.DISCARD) {
          to.getOutputStream().write(buffer, 0, size);
          dedicatedBytes.addAndGet(isDedicated.get() ? size : 0);
        }
      }
    } catch (IOException closed) {
      return;
    }
  }

  @Override
  public void close() throws IOException {
    listening.close();
    for (Socket socket : sockets) {
      socket.close();
    }
  }
}
