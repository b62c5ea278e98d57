package io.kaiku.leaf;

import io.kaiku.kernel.id.PeerId;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/**
 * Counts the round trips of one connection. It forwards in turns, each of which carries all that
 * one side has sent until it fell silent.
 */
final class LockstepProxy implements AutoCloseable {
  private final ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  private final FutureTask<Cost> result;
  private int bytes;

  /** The round trips include the handshake of TCP and the close. The bytes are TCP's payload. */
  record Cost(int roundTrips, int bytes) {}

  LockstepProxy(int port, int quietMs) throws IOException {
    result = new FutureTask<>(() -> forward(port, quietMs));
    Thread.ofPlatform().daemon().start(result);
  }

  String address(PeerId peer) {
    return "/ip4/127.0.0.1/tcp/" + server.getLocalPort() + "/p2p/" + peer;
  }

  Cost cost() throws Exception {
    return result.get(1, TimeUnit.MINUTES);
  }

  private Cost forward(int port, int quietMs) throws IOException {
    try (Socket client = server.accept();
        Socket target = new Socket(InetAddress.getLoopbackAddress(), port)) {
      client.setSoTimeout(quietMs);
      target.setSoTimeout(quietMs);
      target.setTcpNoDelay(true);
      client.setTcpNoDelay(true);
      int roundTrips = 1;
      boolean isOpen = true;
      while (isOpen) {
        int before = bytes;
        isOpen = turn(client, target);
        roundTrips += bytes > before ? 1 : 0;
        isOpen &= turn(target, client);
      }
      return new Cost(roundTrips, bytes);
    }
  }

  /** Returns false if the sender has closed. */
  private boolean turn(Socket from, Socket to) throws IOException {
    var flight = new ByteArrayOutputStream();
    boolean isOpen = false;
    try {
      from.getInputStream().transferTo(flight);
    } catch (SocketTimeoutException silent) {
      isOpen = true;
    }
    bytes += flight.size();
    flight.writeTo(to.getOutputStream());
    return isOpen;
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
