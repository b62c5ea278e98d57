package io.kaiku.app;

/** The entry point of the kaiku command line. */
public final class Main {
  private Main() {}

  /** Runs one command and exits with its exit code. */
  public static void main(String[] arguments) {
    System.exit(Kaiku.execute(arguments));
  }
}
