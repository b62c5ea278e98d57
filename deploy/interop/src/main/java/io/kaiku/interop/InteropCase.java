package io.kaiku.interop;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One thing to try.
 *
 * @param peer {@code go}, {@code rust}, {@code js}, or {@code all}
 * @param direction {@code we-dial}, {@code they-dial} or {@code mesh}
 * @param name what is tried
 * @param run tries it: says what was seen, or throws
 */
record InteropCase(String peer, String direction, String name, Supplier<String> run) {
  /**
   * What came of it.
   *
   * @param millis how long it took, process starts included
   * @param detail what was seen
   * @param skipped why it cannot be tried here
   * @param error why it failed
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Row(
      String peer,
      String direction,
      @JsonProperty("case") String name,
      boolean ok,
      long millis,
      @Nullable String detail,
      @Nullable String skipped,
      @Nullable String error) {}

  /** This machine cannot do what is to be tried. */
  static final class SkippedException extends RuntimeException {
    SkippedException(String why) {
      super(why);
    }
  }

  Row tried() {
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
