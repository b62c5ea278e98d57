package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SseEndpointTest {
  /** Larger than the send and receive buffers of a connection together. */
  private static final String LARGE = "x".repeat(16 << 20);

  private final AtomicInteger version = new AtomicInteger();

  @Test
  void sendsEachChange() throws IOException {
    try (var server = serve(() -> "" + version.get());
        var reader = new Reader(server)) {
      assertThat(reader.next()).isEqualTo("0");
      version.set(7);
      assertThat(reader.next()).isEqualTo("7");
    }
  }

  @Test
  @Tag("system")
  void aSlowClientSkipsToTheLatestVersion() throws IOException {
    try (var server = serve(() -> version.incrementAndGet() + LARGE);
        var slow = new Reader(server);
        var fast = new Reader(server)) {
      int first = number(slow.next());
      while (number(fast.next()) < first + 6) {} // the slow client reads nothing meanwhile

      int second = number(slow.next()); // was already being written
      int third = number(slow.next());
      assertThat(second).isLessThan(first + 6);
      assertThat(third).isGreaterThan(first + 6);
    }
  }

  private static int number(String document) {
    return Integer.parseInt(document.substring(0, document.indexOf('x')));
  }

  @Test
  void limitsTheNumberOfClients() throws IOException {
    var readers = new ArrayList<Reader>();
    try (var server = serve(() -> "here")) {
      for (int i = 0; i < 32; i++) {
        var reader = new Reader(server);
        readers.add(reader);
        assertThat(reader.next()).isEqualTo("here");
      }
      try (var more = new Reader(server)) {
        assertThat(more.in.readLine()).contains("503");
      }
    } finally {
      for (var reader : readers) {
        reader.close();
      }
    }
  }

  private static AdminServer serve(java.util.function.Supplier<String> document) {
    var live = new SseEndpoint("state", document);
    return AdminServer.start(
        AdminAddress.parse("0"),
        AdminAccess.openReads(new TokenFile(null)),
        List.of(new HttpRoute("GET", "/live", live::serve)));
  }

  private static final class Reader implements AutoCloseable {
    private final Socket socket;
    private final BufferedReader in;

    Reader(AdminServer server) throws IOException {
      var url = URI.create(server.url());
      socket = new Socket(url.getHost(), url.getPort());
      socket.getOutputStream().write("GET /live HTTP/1.0\r\n\r\n".getBytes(UTF_8));
      in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
    }

    String next() throws IOException {
      var line = in.readLine();
      while (!line.startsWith("data: ")) {
        line = in.readLine();
      }
      return line.substring(6);
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }
}
