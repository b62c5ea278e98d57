package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.util.concurrent.ExecutionException;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * Connects stdin and stdout to a substream, with back-pressure in both directions. The end of stdin
 * half-closes the substream, and the remote peer's half-close closes stdout.
 */
final class StdioPipe {
  private static final int CHUNK_BYTES = 64 << 10;

  private StdioPipe() {}

  /** Throws a usage error if the protocol id is invalid. Call it before starting the peer. */
  static void checkProtocol(String protocol) {
    if (!protocol.startsWith("/") || protocol.length() < 2) {
      throw new CommandException(
          ExitCode.USAGE,
          "'"
              + protocol
              + "' is not a protocol id; it must start with a slash, such as /echo/1.0.0");
    }
  }

  /** Copies bytes until both directions are closed, and returns the exit code. */
  static int run(Peer peer, PeerSubstream substream) {
    var written =
        StreamConverters.fromInputStream(() -> new FileInputStream(FileDescriptor.in), CHUNK_BYTES)
            .via(substream.flow())
            .runWith(
                StreamConverters.fromOutputStream(
                    () -> new FileOutputStream(FileDescriptor.out), true),
                peer.system());
    try {
      written.toCompletableFuture().get();
      var end = substream.closed().toCompletableFuture().get();
      if (!end.finished()) {
        throw new CommandException(ExitCode.FAILED, "the substream was " + end.sentence());
      }
      return ExitCode.OK;
    } catch (ExecutionException e) {
      substream.reset(ErrorCode.NO_ERROR);
      throw new CommandException(ExitCode.FAILED, Causes.describe(e), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      substream.reset(ErrorCode.NO_ERROR);
      return ExitCode.FAILED;
    }
  }
}
