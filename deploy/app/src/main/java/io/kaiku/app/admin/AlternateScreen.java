package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Scanner;

/**
 * The terminal's alternate screen buffer, in which each frame is drawn over the previous one. The
 * normal screen is restored on close and on JVM shutdown.
 */
final class AlternateScreen implements AutoCloseable {
  private static final String ENTER =
      "\033[?1049h\033[?25l\033[?7l"; // also hides the cursor and turns off wrapping
  private static final String LEAVE = "\033[?7h\033[?25h\033[?1049l";
  private static final String HOME = "\033[H";
  private static final String END_OF_LINE = "\033[K";
  private static final String CLEAR_BELOW = "\033[J";

  private final PrintStream out;
  private final Thread hook = new Thread(this::leave, "kaiku-screen");
  private boolean left;

  AlternateScreen(PrintStream out) {
    this.out = out;
    out.print(ENTER);
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** The size of the terminal, in characters. */
  record Size(int lines, int columns) {
    private static final Size DEFAULT = new Size(24, 80);

    /** Queries the terminal driver for the current size, and falls back to 24 by 80. */
    static Size now() {
      try {
        var stty =
            new ProcessBuilder("stty", "size")
                .redirectInput(new File("/dev/tty"))
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (var scanner = new Scanner(stty.getInputStream(), US_ASCII)) {
          var size =
              scanner.hasNextInt() ? new Size(scanner.nextInt(), scanner.nextInt()) : DEFAULT;
          return size.lines > 0 && size.columns > 0 ? size : DEFAULT;
        }
      } catch (IOException noTerminal) {
        return DEFAULT;
      }
    }
  }

  /** Replaces the content of the screen with these lines. */
  synchronized void show(List<String> lines) {
    if (!left) {
      out.print(HOME + String.join(END_OF_LINE + "\r\n", lines) + END_OF_LINE + CLEAR_BELOW);
      out.flush();
    }
  }

  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return; // the JVM is shutting down, so the hook restores the screen
    }
    leave();
  }

  private synchronized void leave() {
    left = true;
    out.print(LEAVE);
    out.flush();
  }
}
