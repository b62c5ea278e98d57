package io.kaiku.streams.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A SOCKS5 proxy for tests. It records each request, resolves nothing, and connects only to the
 * loopback ports that the test has assigned to targets.
 */
public final class Socks5Server implements AutoCloseable {
  private static final String MULTISTREAM = "/multistream/1.0.0";

  private final ServerSocket listener;
  private final List<Socket> sockets = new CopyOnWriteArrayList<>();
  private final Map<String, Integer> routes = new ConcurrentHashMap<>();
  private final List<String> targets = new CopyOnWriteArrayList<>();
  private final List<String> credentials = new CopyOnWriteArrayList<>();
  private final List<String> proposals = new CopyOnWriteArrayList<>();
  private volatile Map<String, String> forgedResponses = Map.of();

  /** Starts the proxy on a port that no other test will get after it has closed. */
  public Socks5Server() {
    try {
      listener = new ServerSocket(FixedPorts.reserved(), 0, InetAddress.getLoopbackAddress());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    spawn(
        listener,
        () -> {
          while (!listener.isClosed()) {
            Socket client = listener.accept();
            sockets.add(client);
            spawn(client, () -> serve(client));
          }
        });
  }

  public String url() {
    return "socks5://127.0.0.1:" + listener.getLocalPort();
  }

  /** Makes a target, written as in {@link #targets}, lead to a loopback port. */
  public void route(String target, int port) {
    routes.put(target, port);
  }

  /** Responds to these security protocols in place of the target, each with the given text. */
  public void forge(Map<String, String> responses) {
    forgedResponses = responses;
  }

  /** Returns the requested targets, as {@code name:port} or {@code [IP address]:port}. */
  public List<String> targets() {
    return List.copyOf(targets);
  }

  /** Returns the {@code user:password} of each connection. */
  public List<String> credentials() {
    return List.copyOf(credentials);
  }

  /** Returns the security protocols that clients have proposed since {@link #forge}. */
  public List<String> proposals() {
    return List.copyOf(proposals);
  }

  /** Stops listening and drops all connections. */
  @Override
  public void close() {
    try {
      listener.close();
      for (Socket socket : sockets) {
        socket.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void serve(Socket client) throws IOException {
    var in = new DataInputStream(client.getInputStream());
    OutputStream out = client.getOutputStream();
    Integer port = routes.get(readRequest(in, out));
    out.write(new byte[] {5, (byte) (port == null ? 4 : 0), 0, 1, 0, 0, 0, 0, 0, 0});
    if (port == null) {
      return;
    }
    byte[] intercepted = {};
    if (!forgedResponses.isEmpty()) {
      String header = readText(in).strip();
      String proposal = readText(in).strip();
      proposals.add(proposal);
      String response = forgedResponses.get(proposal);
      if (response != null) {
        out.write(negotiation(MULTISTREAM, response));
        in.transferTo(OutputStream.nullOutputStream());
        return;
      }
      intercepted = negotiation(header, proposal);
    }
    try (var target = new Socket(InetAddress.getLoopbackAddress(), port)) {
      sockets.add(target);
      target.setTcpNoDelay(true);
      client.setTcpNoDelay(true);
      target.getOutputStream().write(intercepted);
      spawn(client, () -> target.getInputStream().transferTo(out));
      in.transferTo(target.getOutputStream());
    }
  }

  /** Asks for a password, as Tor does, and returns the target. */
  private String readRequest(DataInputStream in, OutputStream out) throws IOException {
    in.skipNBytes(1);
    in.skipNBytes(in.readUnsignedByte());
    out.write(new byte[] {5, 2});
    in.skipNBytes(1);
    credentials.add(readText(in) + ":" + readText(in));
    out.write(new byte[] {1, 0});
    in.skipNBytes(3);
    int type = in.readUnsignedByte();
    String host =
        type == 3
            ? readText(in)
            : "["
                + InetAddress.getByAddress(in.readNBytes(type == 1 ? 4 : 16)).getHostAddress()
                + "]";
    String target = host + ":" + in.readUnsignedShort();
    targets.add(target);
    return target;
  }

  private static String readText(DataInputStream in) throws IOException {
    return new String(in.readNBytes(in.readUnsignedByte()), UTF_8);
  }

  private static byte[] negotiation(String header, String protocol) {
    return (line(header) + line(protocol)).getBytes(UTF_8);
  }

  private static String line(String text) {
    return (char) (text.length() + 1) + text + "\n";
  }

  private interface Task {
    void run() throws IOException;
  }

  /** Runs a task, and then closes its socket. */
  private static void spawn(Closeable socket, Task task) {
    Thread.startVirtualThread(
        () -> {
          try (socket) {
            task.run();
          } catch (IOException closed) {
            // One side has closed the connection, which ends the task.
          }
        });
  }
}
