package io.kaiku.interop;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One case of the interop matrix.
 *
 * @param peer {@code go}, {@code rust}, {@code js} or {@code all}
 * @param direction {@code we-dial} (Kaiku dials), {@code they-dial} (the foreign peer dials) or
 *     {@code mesh}
 * @param name the feature under test
 * @param run runs the case and returns a summary, or throws if it fails
 */
record InteropCase(String peer, String direction, String name, Supplier<String> run) {
  /**
   * The result of a case, which is one line of the output.
   *
   * @param millis the duration, including process startup
   * @param detail the summary of a successful case
   * @param skipped the reason why the case cannot run on this host
   * @param error the reason why the case failed
   */
  record Row(
      String peer,
      String direction,
      String name,
      boolean ok,
      long millis,
      @Nullable String detail,
      @Nullable String skipped,
      @Nullable String error) {}

  /** Thrown when this host lacks something that a case requires. */
  static final class SkippedException extends RuntimeException {
    SkippedException(String reason) {
      super(reason);
    }
  }

  Row execute() {
    long startNanos = System.nanoTime();
    String detail = null;
    String skipped = null;
    String error = null;
    try {
      detail = run.get();
    } catch (SkippedException e) {
      skipped = e.getMessage();
    } catch (InteropException e) {
      error = e.getMessage();
    } catch (RuntimeException e) {
      error = e.toString();
    }
    long millis = (System.nanoTime() - startNanos) / 1_000_000;
    return new Row(peer, direction, name, error == null, millis, detail, skipped, error);
  }
}
