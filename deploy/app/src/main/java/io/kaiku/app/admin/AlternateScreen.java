package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Scanner;

/**
 * The second screen of a terminal, on which one text after another is drawn over the former. The
 * first one is as it was when this is closed, or the process is told to end.
 */
final class AlternateScreen implements AutoCloseable {
  private static final String ENTER = "\033[?1049h\033[?25l\033[?7l"; // no cursor, no wrapping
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

  /** How much fits on it. */
  record Size(int lines, int columns) {
    private static final Size USUAL = new Size(24, 80);

    /** As the terminal is now, which only its driver knows. */
    static Size now() {
      try {
        var stty =
            new ProcessBuilder("stty", "size")
                .redirectInput(new File("/dev/tty"))
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (var said = new Scanner(stty.getInputStream(), US_ASCII)) {
          var size = said.hasNextInt() ? new Size(said.nextInt(), said.nextInt()) : USUAL;
          return size.lines > 0 && size.columns > 0 ? size : USUAL;
        }
      } catch (IOException noTerminal) {
        return USUAL;
      }
    }
  }

  /** Shows these lines and nothing else. */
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
      return; // the hook is at work already
    }
    leave();
  }

  private synchronized void leave() {
    left = true;
    out.print(LEAVE);
    out.flush();
  }
}
