package io.kaiku.app.cli;

import com.sun.jna.Function;
import com.sun.jna.Platform;
import io.kaiku.kernel.error.Causes;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects when the reader of stdout has taken what was written. A write to a pipe succeeds once the
 * bytes are in its buffer, which is discarded if the reader exits.
 */
public final class StdoutPipe {
  private static final int FILE_TYPE_MASK = 0xF000;
  private static final int FIFO = 0x1000;
  private static final int SOCKET = 0xC000;
  private static final int STDOUT = 1;

  /** How often to yield before blocking. A reader that waits for input needs microseconds. */
  private static final int YIELDS = 200;

  private static final int POLL_MS = 1;

  /** On Linux, {@code available} returns the unread bytes of a pipe at either end. */
  private final FileInputStream buffer = new FileInputStream(FileDescriptor.out);

  /** The system call, which Java does not offer; null unless stdout is a pipe on Linux. */
  private final @Nullable Function poll;

  /**
   * Examines stdout, unless no event will be written to it.
   *
   * @throws CommandException if stdout is a pipe whose reader cannot be observed
   */
  public StdoutPipe(boolean carriesEvents) {
    poll = carriesEvents ? loadPoll() : null;
  }

  /**
   * Waits until the pipe is empty. It returns true at once if stdout is something else.
   *
   * @return false if the reader has closed the pipe before, or the wait was cancelled or has failed
   */
  @SuppressWarnings("ThreadPriorityCheck") // yielding only saves time; the poll makes progress
  public boolean awaitRead(BooleanSupplier isCancelled) {
    try {
      for (long round = 0; poll != null && buffer.available() > 0; round++) {
        if (round < YIELDS) {
          Thread.yield();
        } else if (isCancelled.getAsBoolean() || awaitClosed(poll)) {
          return buffer.available() == 0;
        }
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Polls a {@code struct pollfd} without events, which leaves only the error of a closed pipe. */
  private static boolean awaitClosed(Function poll) {
    return poll.invokeInt(new Object[] {new int[] {STDOUT, 0}, 1L, POLL_MS}) > 0;
  }

  /** Fails the command if a write has failed, unless a reader has merely stopped reading. */
  public static void requireWritten(Output output) {
    try {
      if (output.isBroken() && fileType() != FIFO && fileType() != SOCKET) {
        throw new CommandException(
            ExitCode.FAILED, "cannot write to stdout, so the output is incomplete; check its disk");
      }
    } catch (IOException | UnsupportedOperationException notLinux) {
      // The two causes cannot be told apart.
    }
  }

  private static int fileType() throws IOException {
    return (Integer) Files.getAttribute(Path.of("/proc/self/fd/" + STDOUT), "unix:mode")
        & FILE_TYPE_MASK;
  }

  private static @Nullable Function loadPoll() {
    try {
      return fileType() == FIFO ? Function.getFunction(Platform.C_LIBRARY_NAME, "poll") : null;
    } catch (IOException | UnsupportedOperationException notLinux) {
      return null;
    } catch (LinkageError e) {
      throw new CommandException(
          ExitCode.FAILED,
          "cannot detect which events the reader of stdout has read, because JNA cannot be loaded: "
              + Causes.describe(e)
              + "; set -Djna.tmpdir in KAIKU_JAVA_OPTS to a writable directory that allows"
              + " execution, or write to a file, or use --exec",
          e);
    }
  }
}
