package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests {@code stream}, {@code listen} and {@code perf}. */
@Tag("system")
class StreamCommandTest {
  private static final String PROTOCOL = "/pipe/1.0.0";
  private static final int BYTES = 16 << 20;

  @Test
  void eachDirectionClosesIndependently() throws Exception {
    byte[] upload = random(1);
    byte[] download = random(2);
    try (var listener =
        KaikuProcess.startRaw("listen", PROTOCOL, "--listen", KaikuProcess.LOOPBACK, "--json")) {
      var ready = KaikuProcess.json(line(listener.bytes()));
      assertThat(ready.path("event").asText()).isEqualTo("ready");
      try (var dialer =
          KaikuProcess.startRaw("stream", ready.path("addresses").path(0).asText(), PROTOCOL)) {
        var sent = CompletableFuture.runAsync(() -> writeAndEnd(dialer, upload));
        // The listener's output ends with the dialer's input, while the other direction is open.
        assertThat(hash(listener.bytes().readAllBytes())).isEqualTo(hash(upload));
        sent.join();
        var responded = CompletableFuture.runAsync(() -> writeAndEnd(listener, download));
        assertThat(hash(dialer.bytes().readAllBytes())).isEqualTo(hash(download));
        responded.join();

        assertThat(dialer.exitCode()).isZero();
        assertThat(listener.exitCode()).isZero();
      }
    }
  }

  @Test
  void theWriterFailsWhenTheReaderIsKilled() throws Exception {
    try (var listener =
        KaikuProcess.startRaw("listen", PROTOCOL, "--listen", KaikuProcess.LOOPBACK, "--json")) {
      var ready = KaikuProcess.json(line(listener.bytes()));
      listener.closeStdin();
      try (var dialer =
          KaikuProcess.startRaw("stream", ready.path("addresses").path(0).asText(), PROTOCOL)) {
        var endless = CompletableFuture.runAsync(() -> dialer.write(random(4)));
        listener.bytes().readNBytes(1 << 20);
        listener.handle().destroyForcibly();

        assertThat(dialer.exitCode()).isEqualTo(1);
        assertThat(dialer.stderr()).contains("the substream was lost");
        assertThat(endless).failsWithin(Duration.ofMinutes(1));
      }
    }
  }

  @Test
  void perfMeasuresUploadAndDownload() throws Exception {
    try (var serving =
        KaikuProcess.start("perf", "serve", "--listen", KaikuProcess.LOOPBACK, "--json")) {
      var measured =
          KaikuProcess.run(
              "perf", serving.address(), "--upload", "3MiB", "--download", "5MiB", "--json");

      assertThat(measured.exitCode()).isZero();
      assertThat(measured.events())
          .extracting(event -> event.path("event").asText() + event.path("bytes").asLong())
          .containsExactly("upload" + (3 << 20), "download" + (5 << 20));
    }
  }

  @Test
  void aNodeEchoesAllBytes() throws Exception {
    byte[] data = random(3);
    try (var node =
        KaikuProcess.start("node", "--echo", "--listen", KaikuProcess.LOOPBACK, "--json")) {
      try (var dialer = KaikuProcess.startRaw("stream", node.address(), "/echo/1.0.0")) {
        var sent = CompletableFuture.runAsync(() -> writeAndEnd(dialer, data));
        assertThat(hash(dialer.bytes().readAllBytes())).isEqualTo(hash(data));
        sent.join();

        assertThat(dialer.exitCode()).isZero();
      }

      var rejected = KaikuProcess.run("stream", node.address(), "/absent/1.0.0", "--json");
      assertThat(rejected.exitCode()).isEqualTo(1);
      assertThat(rejected.lines()).as("bytes only, after the first line").hasSize(1);
      var error = KaikuProcess.json(rejected.stderr());
      assertThat(error.path("event").asText()).isEqualTo("error");
      assertThat(error.path("setting").asText()).isEqualTo("PROTOCOL");
      assertThat(error.path("message").asText()).contains("/absent/1.0.0");
    }
  }

  @Test
  void listenRejectsABuiltInProtocol() {
    var listen = KaikuProcess.run("listen", "/ipfs/ping/1.0.0", "--listen", KaikuProcess.LOOPBACK);

    assertThat(listen.exitCode()).isEqualTo(2);
    assertThat(listen.stderr()).contains("already handled by ping", "use another protocol ID");
  }

  private static void writeAndEnd(KaikuProcess process, byte[] data) {
    process.write(data);
    process.closeStdin();
  }

  private static String line(InputStream in) throws IOException {
    var line = new ByteArrayOutputStream();
    for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
      line.write(next);
    }
    return line.toString(StandardCharsets.UTF_8);
  }

  private static byte[] random(long seed) {
    var bytes = new byte[BYTES];
    new SplittableRandom(seed).nextBytes(bytes);
    return bytes;
  }

  private static String hash(byte[] bytes) throws NoSuchAlgorithmException {
    return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
  }
}
