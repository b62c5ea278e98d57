package io.kaiku.streams.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicInteger;

/** A TCP proxy on loopback whose backend the test chooses. */
public final class LoadBalancer implements AutoCloseable {
  public final AtomicInteger accepted = new AtomicInteger();
  public final AtomicInteger open = new AtomicInteger();
  public volatile boolean firstClosed;

  private final ServerSocket server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
  private volatile int backendPort;

  public LoadBalancer() throws IOException {
    var unused = Thread.ofVirtual().start(this::acceptAll);
  }

  public String address() {
    return "127.0.0.1:" + server.getLocalPort();
  }

  public void routeTo(Peer backend) {
    routeTo(backend.addresses().getFirst());
  }

  public void routeTo(Multiaddr backend) {
    backendPort = backend.port(Protocol.TCP).orElseThrow();
  }

  private void acceptAll() {
    try {
      while (true) {
        Socket client = server.accept();
        Socket backend;
        try {
          backend = new Socket(server.getInetAddress(), backendPort);
        } catch (IOException noBackend) {
          client.close();
          continue;
        }
        open.incrementAndGet();
        boolean first = accepted.incrementAndGet() == 1;
        Thread.startVirtualThread(() -> copy(backend, client));
        Thread.startVirtualThread(
            () -> {
              copy(client, backend);
              if (first) {
                firstClosed = true;
              }
              open.decrementAndGet();
            });
      }
    } catch (IOException closed) {
      // The test is over.
    }
  }

  private static void copy(Socket from, Socket to) {
    try (from;
        to) {
      from.getInputStream().transferTo(to.getOutputStream());
    } catch (IOException closed) {
      // The opposite direction has closed both sockets.
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
