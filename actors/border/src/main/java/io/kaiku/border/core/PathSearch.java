package io.kaiku.border.core;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the paths that one circuit tries. After a cut, all the best paths fail and are withdrawn
 * at about the same time, so each choice is made from the current ones.
 */
public final class PathSearch {
  /** Ends a search while the routes keep changing. */
  static final int MAX_ATTEMPTS = 16;

  private final List<CircuitPath> tried = new ArrayList<>();
  private final List<Hop> notConnected = new ArrayList<>();

  /** Returns the first of some paths that is worth an attempt, or null. */
  public @Nullable CircuitPath next(List<CircuitPath> current) {
    for (CircuitPath path : current) {
      if (tried.size() < MAX_ATTEMPTS
          && !tried.contains(path)
          && !notConnected.contains(path.lastForwarder())) {
        tried.add(path);
        return path;
      }
    }
    return null;
  }

  /** Records that the last border node of a path is not connected to the destination. */
  public void onNotConnected(CircuitPath path) {
    notConnected.add(path.lastForwarder());
  }
}
