package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Echo tests through the standard input and output of {@code kaiku stream} and {@code kaiku
 * listen}.
 */
final class StdioEcho {
  static final String PROTOCOL = "/echo/1.0.0";
  static final int BYTES = 64 << 20;

  private static final int CHUNK = 64 << 10;
  private static final long SEED = 7;
  private static final long TIMEOUT_SECONDS = 120;

  private StdioEcho() {}

  /**
   * Sends pseudo-random bytes through {@code kaiku stream} to an echo server, and compares the
   * hashes of the sent and received bytes. Returns the byte count and the hash.
   */
  static String sendAndVerify(String address) {
    return withKaiku(
        List.of("stream", address, PROTOCOL),
        process -> {
          var sent = sha256();
          var received = sha256();
          // A platform thread: a blocked pipe write holds its carrier thread and can starve all
          // virtual
          // threads.
          var sender =
              Thread.ofPlatform().daemon().start(() -> send(process.getOutputStream(), sent));
          long count =
              new DigestInputStream(process.getInputStream(), received)
                  .transferTo(OutputStream.nullOutputStream());
          int exitCode = process.waitFor();
          sender.join();
          return compare(exitCode, count, hex(sent), hex(received));
        });
  }

  /**
   * Makes {@code kaiku listen} an echo server by piping its output into its input, and runs a
   * client against it.
   *
   * @param client receives the listener's address
   */
  static JsonNode withEchoListener(Function<String, JsonNode> client) {
    return withKaiku(
        List.of("listen", PROTOCOL, "--json", "--listen", PeerProcess.LOCAL),
        process -> {
          var address = readReady(process).path("addresses").path(0).asText();
          Thread.ofPlatform().daemon().start(() -> mirror(process));
          var result = client.apply(address);
          int exitCode = process.waitFor();
          if (exitCode != 0) {
            throw new InteropException("kaiku listen exited with code " + exitCode);
          }
          return result;
        });
  }

  private interface ProcessAction<T> {
    T apply(Process process) throws IOException, InterruptedException;
  }

  /**
   * Runs the {@code kaiku} command, and stops it when the action returns or the timeout expires.
   */
  private static <T> T withKaiku(List<String> arguments, ProcessAction<T> action) {
    var command = new ArrayList<>(List.of(Interop.deploy().resolve("kaiku").toString()));
    command.addAll(arguments);
    try {
      var process =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      CompletableFuture.delayedExecutor(
              TIMEOUT_SECONDS, TimeUnit.SECONDS, Thread::startVirtualThread)
          .execute(process::destroyForcibly);
      try {
        return action.apply(process);
      } finally {
        process.destroy();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InteropException("interrupted");
    }
  }

  private static String compare(int exitCode, long count, String sent, String received) {
    if (exitCode != 0) {
      throw new InteropException(
          "kaiku stream exited with code " + exitCode + " after " + count + " B");
    }
    if (count != BYTES) {
      throw new InteropException(count + " of " + BYTES + " bytes were echoed");
    }
    if (!sent.equals(received)) {
      throw new InteropException("sent SHA-256 " + sent + " but received " + received);
    }
    return count + " B, sha256 " + received;
  }

  private static void send(OutputStream stdin, MessageDigest hash) {
    var random = new SplittableRandom(SEED);
    var chunk = new byte[CHUNK];
    try (stdin) {
      for (int left = BYTES; left > 0; left -= CHUNK) {
        random.nextBytes(chunk);
        int size = Math.min(left, CHUNK);
        hash.update(chunk, 0, size);
        stdin.write(chunk, 0, size);
      }
    } catch (IOException e) {
      hash.reset(); // the exit code reports the cause
    }
  }

  /** Reads the {@code ready} line without consuming any bytes that follow it. */
  private static JsonNode readReady(Process process) throws IOException {
    var stdout = process.getInputStream();
    var line = new ByteArrayOutputStream();
    for (int next = stdout.read(); next >= 0 && next != '\n'; next = stdout.read()) {
      line.write(next);
    }
    var ready = new JsonMapper().readTree(line.toByteArray());
    if (!is("ready").test(ready)) {
      throw new InteropException("expected a ready event from kaiku listen, but received " + ready);
    }
    return ready;
  }

  private static void mirror(Process process) {
    try (OutputStream stdin = process.getOutputStream()) {
      process.getInputStream().transferTo(stdin);
    } catch (IOException e) {
      process.destroy(); // its exit code and the client's byte count report the failure
    }
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }

  private static String hex(MessageDigest hash) {
    return HexFormat.of().formatHex(hash.digest());
  }
}
