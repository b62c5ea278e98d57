package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.streams.KaikuException;
import org.jspecify.annotations.Nullable;

/**
 * Decides which of two events of a {@link DurableTopic} is the later one, whatever the clocks show.
 * Immutable.
 *
 * <p>An event has a higher version than every event that its site had stored or imported before it,
 * and has the same version in all sites. No two events of a topic have the same version. Consumers
 * that keep the event with the highest version for each key therefore agree in all sites, and never
 * prefer a value to its correction. The versions of different topics are unrelated.
 */
public final class Version implements Comparable<Version> {
  final EventVersion value;

  Version(EventVersion value) {
    this.value = value;
  }

  /**
   * Returns the version that has this {@linkplain #toString text}.
   *
   * @throws KaikuException.Misconfigured if the text is not that of a version
   */
  public static Version parse(String text) {
    EventVersion value = EventVersion.parse(text);
    if (value == null) {
      throw new KaikuException.Misconfigured(
          "version", "\"" + text + "\" is not a version", "pass the result of Version.toString()");
    }
    return new Version(value);
  }

  /** Returns whether this version is higher than another. */
  public boolean isAfter(Version other) {
    return compareTo(other) > 0;
  }

  @Override
  public int compareTo(Version other) {
    return value.compareTo(other.value);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Version that && value.equals(that.value);
  }

  @Override
  public int hashCode() {
    return value.hashCode();
  }

  /**
   * Returns a text of 44 characters. The texts sort as their versions do, so a database or a
   * program in another language can compare them as strings.
   */
  @Override
  public String toString() {
    return value.toString();
  }
}
