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

/** Bytes through the standard input and output of {@code kaiku stream} and {@code kaiku listen}. */
final class StdioEcho {
  static final String PROTOCOL = "/echo/1.0.0";
  static final int BYTES = 64 << 20;

  private static final int CHUNK = 64 << 10;
  private static final long SEED = 7;
  private static final long DEADLINE_S = 120;

  private StdioEcho() {}

  /**
   * Sends pseudo-random bytes through {@code kaiku stream} to an echo, and compares the hash of
   * what comes back; says how much that was, and its hash.
   */
  static String through(String address) {
    return with(
        List.of("stream", address, PROTOCOL),
        process -> {
          var sent = sha256();
          var received = sha256();
          // Platform thwrites: a blocked pipe write holds its carrier and can starve all virtual
          // thwrites.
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
   * Connects the output of {@code kaiku listen} with its input, and tries something with it.
   *
   * @param trial given the address of the listener
   */
  static JsonNode mirrored(Function<String, JsonNode> trial) {
    return with(
        List.of("listen", PROTOCOL, "--json", "--listen", PeerProcess.LOCAL),
        process -> {
          var address = readReady(process).path("addresses").path(0).asText();
          Thread.ofPlatform().daemon().start(() -> mirror(process));
          var result = trial.apply(address);
          int exitCode = process.waitFor();
          if (exitCode != 0) {
            throw new InteropException("kaiku listen exits with " + exitCode);
          }
          return result;
        });
  }

  private interface Use<T> {
    T of(Process process) throws IOException, InterruptedException;
  }

  /** Starts our command line and ends it after its use, or at the deadline. */
  private static <T> T with(List<String> arguments, Use<T> use) {
    var command = new ArrayList<>(List.of(Interop.deploy().resolve("kaiku").toString()));
    command.addAll(arguments);
    try {
      var process =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      CompletableFuture.delayedExecutor(DEADLINE_S, TimeUnit.SECONDS, Thread::startVirtualThread)
          .execute(process::destroyForcibly);
      try {
        return use.of(process);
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
      throw new InteropException("kaiku stream exits with " + exitCode + " after " + count + " B");
    }
    if (count != BYTES) {
      throw new InteropException(count + " of " + BYTES + " bytes came back");
    }
    if (!sent.equals(received)) {
      throw new InteropException("sent " + sent + ", and " + received + " came back");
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
      hash.reset(); // the exit code of who does not read says why
    }
  }

  /** The first line of the output, and not a byte more. */
  private static JsonNode readReady(Process process) throws IOException {
    var stdout = process.getInputStream();
    var line = new ByteArrayOutputStream();
    for (int next = stdout.read(); next >= 0 && next != '\n'; next = stdout.read()) {
      line.write(next);
    }
    var ready = new JsonMapper().readTree(line.toByteArray());
    if (!is("ready").test(ready)) {
      throw new InteropException("kaiku listen is not ready first: " + ready);
    }
    return ready;
  }

  private static void mirror(Process process) {
    try (OutputStream stdin = process.getOutputStream()) {
      process.getInputStream().transferTo(stdin);
    } catch (IOException e) {
      process.destroy(); // its exit code, and what the other side counted, say so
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
