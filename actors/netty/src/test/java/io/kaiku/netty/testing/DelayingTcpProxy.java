package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Forwards one TCP connection at a time with a delay, and counts the round trips of the latest: how
 * often the dialer sent data only after it had received a response.
 */
public final class DelayingTcpProxy implements AutoCloseable {
  /**
   * One-way delay. A side that needs more than twice this to respond adds a round trip to the
   * count.
   */
  private static final long DELAY_MS = 400;

  private static final int CHUNK = 1 << 16;

  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();
  private final ServerSocket server;
  private final int listener;

  /** The number of round trips that preceded the data that the latest dialer received last. */
  private volatile AtomicInteger latestRoundTrips = new AtomicInteger();

  /** Creates a proxy for a listen address. */
  public DelayingTcpProxy(Multiaddr listener) {
    this.listener = listener.port(Protocol.TCP).orElseThrow();
    try {
      server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Thread.startVirtualThread(
        () -> {
          while (!server.isClosed()) {
            forward();
          }
        });
  }

  /** Returns the address to dial. */
  public Multiaddr address() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/" + server.getLocalPort());
  }

  /** Returns the round trips up to the dialer's last received data, including the TCP handshake. */
  public int roundTrips() {
    return 1 + latestRoundTrips.get();
  }

  private void forward() {
    try (Socket dialer = server.accept();
        Socket remote = new Socket(InetAddress.getLoopbackAddress(), listener)) {
      var dialerRoundTrips = new AtomicInteger();
      var listenerRoundTrips = new AtomicInteger();
      latestRoundTrips = dialerRoundTrips;
      dialer.setTcpNoDelay(true);
      remote.setTcpNoDelay(true);
      Thread back =
          Thread.startVirtualThread(
              () -> copy(remote, dialer, listenerRoundTrips, dialerRoundTrips, 0));
      copy(dialer, remote, dialerRoundTrips, listenerRoundTrips, 1);
      var unused =
          scheduler.schedule(
              () -> {
                remote.shutdownOutput();
                return remote;
              },
              DELAY_MS,
              TimeUnit.MILLISECONDS);
      back.join();
    } catch (IOException | InterruptedException | RejectedExecutionException e) {
      return; // the test's own assertion reports the failure
    }
  }

  private void copy(
      Socket from,
      Socket to,
      AtomicInteger senderRoundTrips,
      AtomicInteger receiverRoundTrips,
      int step) {
    try {
      OutputStream out = to.getOutputStream();
      byte[] chunk = new byte[CHUNK];
      for (int size = from.getInputStream().read(chunk);
          size > 0;
          size = from.getInputStream().read(chunk)) {
        byte[] sent = Arrays.copyOf(chunk, size);
        int trips = senderRoundTrips.get() + step;
        var unused =
            scheduler.schedule(
                () -> {
                  receiverRoundTrips.accumulateAndGet(trips, Math::max);
                  out.write(sent);
                  return sent;
                },
                DELAY_MS,
                TimeUnit.MILLISECONDS);
      }
    } catch (IOException | RejectedExecutionException e) {
      return; // one side has closed, or the test has ended
    }
  }

  @Override
  public void close() throws IOException {
    scheduler.shutdownNow();
    server.close();
  }
}
