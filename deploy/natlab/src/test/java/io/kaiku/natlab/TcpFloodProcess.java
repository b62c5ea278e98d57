package io.kaiku.natlab;

import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One end of a flooded TCP connection with default socket options. Without arguments it listens and
 * sends. Given the sender's IP address, it receives, and reports like a {@link FloodSubscriber}.
 */
public final class TcpFloodProcess {
  private static final int PORT = 5001;

  private TcpFloodProcess() {}

  /** Runs until it is killed. */
  public static void main(String[] arguments) throws IOException {
    byte[] buffer = new byte[128 << 10];
    if (arguments.length == 0) {
      send(buffer);
    } else {
      receive(arguments[0], buffer);
    }
  }

  private static void send(byte[] buffer) throws IOException {
    try (var listener = new ServerSocket(PORT)) {
      Lab.emit("ready", Map.of());
      try (Socket socket = listener.accept()) {
        while (true) {
          socket.getOutputStream().write(buffer);
        }
      }
    }
  }

  private static void receive(String sender, byte[] buffer) throws IOException {
    var bytes = new AtomicLong();
    try (var socket = new Socket(sender, PORT)) {
      Lab.emitStates(() -> Map.of("received", bytes.get() / FloodPublisher.EVENT_BYTES));
      for (int read = 0; read >= 0; read = socket.getInputStream().read(buffer)) {
        bytes.addAndGet(read);
      }
    }
  }
}
