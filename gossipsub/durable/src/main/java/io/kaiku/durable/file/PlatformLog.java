package io.kaiku.durable.file;

/** Logs for the code that a leaf runs, which has no SLF4J. */
public final class PlatformLog {
  private PlatformLog() {}

  /**
   * Logs with {@link System.Logger}, or with {@code java.util.logging} on Android, which lacks
   * that.
   */
  public static void warn(Class<?> source, String message) {
    try {
      System.getLogger(source.getName()).log(System.Logger.Level.WARNING, message);
    } catch (LinkageError onAndroid) {
      java.util.logging.Logger.getLogger(source.getName()).warning(message);
    }
  }
}
