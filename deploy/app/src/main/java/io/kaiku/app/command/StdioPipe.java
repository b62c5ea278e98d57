package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.util.concurrent.ExecutionException;
import org.apache.pekko.stream.javadsl.StreamConverters;

/**
 * The standard input and output as a substream, back-pressured both ways: the end of the input
 * closes our direction, and the end of theirs closes the output.
 */
final class StdioPipe {
  private static final int CHUNK_BYTES = 64 << 10;

  private StdioPipe() {}

  /** Refuses what is no protocol id; to be asked before the peer starts. */
  static void checkProtocol(String protocol) {
    if (!protocol.startsWith("/") || protocol.length() < 2) {
      throw new CommandException(
          ExitCode.USAGE,
          "'" + protocol + "' is no protocol id; one begins with a slash, such as /echo/1.0.0");
    }
  }

  /** Runs until both directions have ended; the result is the exit code. */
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
      throw new CommandException(
          ExitCode.FAILED, String.valueOf(ErrorReporter.cause(e).getMessage()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      substream.reset(ErrorCode.NO_ERROR);
      return ExitCode.FAILED;
    }
  }
}
