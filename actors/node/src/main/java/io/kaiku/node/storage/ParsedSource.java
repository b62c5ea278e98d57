package io.kaiku.node.storage;

import io.kaiku.kernel.error.UnusableFileException;
import org.jspecify.annotations.Nullable;

/** A value that a setting has supplied, directly or through a file. */
public interface ParsedSource<V> {
  /** Returns the key of the setting. */
  String setting();

  /** Returns the current value. */
  V value();

  /** Returns the exception for a problem with the value, which names its source. */
  UnusableFileException unusable(@Nullable String problem, Exception cause);
}
