package io.kaiku.examples;

import com.fasterxml.jackson.annotation.JsonAlias;
import java.util.Optional;

/** Versions of the event {@code Order(String id, long cents)} that can run beside the first. */
final class ChangingEvents {
  private ChangingEvents() {}

  /** Has added a field. */
  interface Added {
    record Order(String id, long cents, Optional<Long> discount) {}
  }

  /** Reads a field under its old and its new name, and still writes the old one. */
  interface Renaming {
    record Order(String id, @JsonAlias("totalCents") long cents) {}
  }

  /** Writes the new name, and still reads stored events. */
  interface Renamed {
    record Order(String id, @JsonAlias("cents") long totalCents) {}
  }

  /** No longer needs a field. */
  interface Removed {
    record Order(String id) {}
  }
}
