package io.kaiku.json;

import org.jspecify.annotations.Nullable;

/**
 * A way in which the types of two peers disagree.
 *
 * @param text what differs; it can quote a remote peer
 */
public record Difference(String text, Degree degree) {
  /** How much the types differ, in ascending order. */
  public enum Degree {
    /** They may be versions of each other. */
    VERSIONS,
    /** They have little in common, but the receiver may need only that. */
    DISTANT,
    /** The receiver would get nothing, or invented values. */
    UNRELATED
  }

  /** Creates a difference that versions of one type can have. */
  public Difference(String text) {
    this(text, Degree.VERSIONS);
  }

  /** Returns whether a call is refused even if there is no other replica. */
  public boolean unrelated() {
    return degree == Degree.UNRELATED;
  }

  /** Returns the more serious of two differences, or the first if they are equally serious. */
  public static @Nullable Difference worse(
      @Nullable Difference first, @Nullable Difference second) {
    return first == null || (second != null && second.degree.compareTo(first.degree) > 0)
        ? second
        : first;
  }

  /** Returns a difference with the place where it was found, or null if there is none. */
  public static @Nullable Difference in(String place, @Nullable Difference found) {
    return found == null ? null : new Difference("in " + place + ", " + found.text, found.degree);
  }

  /** Returns this difference as one that versions of one type can have. */
  public Difference asRelated() {
    return new Difference(text);
  }
}
