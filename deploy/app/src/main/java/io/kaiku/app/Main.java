package io.kaiku.app;

import io.kaiku.app.cli.ProcessInput;

/** The entry point of the kaiku command line. */
public final class Main {
  private Main() {}

  /** Runs one command and exits with its exit code. */
  public static void main(String[] arguments) {
    System.exit(Kaiku.execute(ProcessInput.arguments(arguments)));
  }
}
