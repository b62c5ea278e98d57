package io.kaiku.streams.hostile.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicInteger;

/** Accepts connections on all local addresses, counts them, and closes them at once. */
public final class CountingListener implements AutoCloseable {
  private final ServerSocket listening = new ServerSocket(0, 512);
  private final AtomicInteger accepted = new AtomicInteger();

  public CountingListener() throws IOException {
    Thread.ofVirtual().start(this::run);
  }

  public int port() {
    return listening.getLocalPort();
  }

  public int accepted() {
    return accepted.get();
  }

  @Override
  public void close() {
    try {
      listening.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void run() {
    while (!listening.isClosed()) {
      try {
        listening.accept().close();
        accepted.incrementAndGet();
      } catch (IOException closed) {
        return;
      }
    }
  }
}
