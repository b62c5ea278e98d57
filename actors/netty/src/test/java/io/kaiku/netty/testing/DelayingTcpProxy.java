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
 * Carries one TCP connection slowly, and counts its round trips: how often the dialer said
 * something that it could only say after an answer had come.
 */
public final class DelayingTcpProxy implements AutoCloseable {
  /** A side that takes longer than twice this to react is counted with one round trip more. */
  private static final long DELAY_MS = 400;

  private static final int CHUNK = 1 << 16;

  private final ScheduledExecutorService wire = Executors.newSingleThreadScheduledExecutor();
  private final ServerSocket entrance;
  private final int listener;

  /** How many round trips lie behind what each side has heard last. */
  private final AtomicInteger heardByDialer = new AtomicInteger();

  private final AtomicInteger heardByListener = new AtomicInteger();

  /** A link to who listens at an address. */
  public DelayingTcpProxy(Multiaddr listener) {
    this.listener = listener.port(Protocol.TCP).orElseThrow();
    try {
      entrance = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Thread.startVirtualThread(this::carry);
  }

  /** Where the listener is dialed through it. */
  public Multiaddr address() {
    return Multiaddr.of("/ip4/127.0.0.1/tcp/" + entrance.getLocalPort());
  }

  /** Round trips until what the dialer has heard last, that of TCP included. */
  public int roundTrips() {
    return 1 + heardByDialer.get();
  }

  private void carry() {
    try (Socket dialer = entrance.accept();
        Socket there = new Socket(InetAddress.getLoopbackAddress(), listener)) {
      dialer.setTcpNoDelay(true);
      there.setTcpNoDelay(true);
      Thread back =
          Thread.startVirtualThread(() -> copy(there, dialer, heardByListener, heardByDialer, 0));
      copy(dialer, there, heardByDialer, heardByListener, 1);
      back.join();
    } catch (IOException | InterruptedException over) {
      return; // the test says what it misses
    }
  }

  private void copy(
      Socket from, Socket to, AtomicInteger heardBySender, AtomicInteger heard, int step) {
    try {
      OutputStream out = to.getOutputStream();
      byte[] chunk = new byte[CHUNK];
      for (int size = from.getInputStream().read(chunk);
          size > 0;
          size = from.getInputStream().read(chunk)) {
        byte[] sent = Arrays.copyOf(chunk, size);
        int trips = heardBySender.get() + step;
        var unused =
            wire.schedule(
                () -> {
                  heard.accumulateAndGet(trips, Math::max);
                  out.write(sent);
                  return sent;
                },
                DELAY_MS,
                TimeUnit.MILLISECONDS);
      }
    } catch (IOException | RejectedExecutionException over) {
      return; // one of them has closed it, or the test is over
    }
  }

  @Override
  public void close() throws IOException {
    wire.shutdownNow();
    entrance.close();
  }
}
