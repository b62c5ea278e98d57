package io.kaiku.app.durable;

import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import java.util.function.DoubleConsumer;

/** A percentage that is redrawn in place on a terminal. It prints nothing elsewhere. */
final class ProgressLine implements DoubleConsumer, AutoCloseable {
  private static final String CLEAR = "\r\033[2K";

  private final Output output;
  private final String activity;
  private int shown = -1;

  ProgressLine(Output output, String activity) {
    this.output = output;
    this.activity = activity;
    accept(0);
  }

  @Override
  public void accept(double fraction) {
    int percent = (int) (100 * fraction);
    if (percent != shown) {
      shown = percent;
      draw(activity + " " + percent + " %");
    }
  }

  @Override
  public void close() {
    draw("");
  }

  private void draw(String text) {
    if (OutputOptions.isTerminal() && !output.isJson()) {
      output.stream().append(CLEAR).append(text).flush();
    }
  }
}
