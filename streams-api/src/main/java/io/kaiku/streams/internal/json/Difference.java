package io.kaiku.streams.internal.json;

import org.jspecify.annotations.Nullable;

/**
 * A way in which the types of two peers disagree.
 *
 * @param text what differs; it can quote a remote peer
 * @param unrelated whether the types have too little in common to be versions of each other
 */
public record Difference(String text, boolean unrelated) {
  /** Returns the more serious of two differences, or the first if they are equally serious. */
  public static @Nullable Difference worse(
      @Nullable Difference first, @Nullable Difference second) {
    return first == null || (second != null && second.unrelated && !first.unrelated)
        ? second
        : first;
  }

  /** Returns a difference with the place where it was found, or null if there is none. */
  public static @Nullable Difference in(String place, @Nullable Difference found) {
    return found == null
        ? null
        : new Difference("in " + place + ", " + found.text, found.unrelated);
  }

  /** Returns this difference as one that versions of one type can have. */
  public Difference asRelated() {
    return new Difference(text, false);
  }
}
