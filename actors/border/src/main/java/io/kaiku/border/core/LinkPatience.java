package io.kaiku.border.core;

import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.Map;

/**
 * Decides how long the link to each border node may be silent, counted in periodic checks.
 *
 * <p>An overloaded host or a lossy path falls silent again and again, and closing its link each
 * time would add a handshake to its load. A long silence therefore extends the limit for a while.
 */
public final class LinkPatience {
  /** The number of checks within the configured timeout, which is the limit of a healthy link. */
  public static final int CHECKS = 6;

  private static final int MAX_CHECKS = 3 * CHECKS;

  /** The number of checks for which a silence is remembered. */
  static final int MEMORY_CHECKS = 10 * CHECKS;

  private record Extension(int limit, long lastCheck) {}

  /**
   * The checks for which one connection has received nothing.
   *
   * @param limit is fixed when the silence begins. Closing one of two connections to a border node
   *     would otherwise triple the time of the other
   */
  public record Silence(int checks, int limit) {
    public Silence next() {
      return new Silence(checks + 1, limit);
    }

    public boolean isDead() {
      return checks >= limit;
    }
  }

  private final Map<PeerId, Extension> extensions = new HashMap<>();
  private long checks;

  /** Begins the next check. */
  public void advance() {
    checks++;
    extensions.values().removeIf(extension -> extension.lastCheck < checks);
  }

  /** Returns the state of a connection that has just received something. */
  public Silence begin(PeerId border) {
    return new Silence(0, limitOf(border));
  }

  /** Returns the number of silent checks after which a link counts as dead. */
  int limitOf(PeerId border) {
    Extension extension = extensions.get(border);
    return extension == null ? CHECKS : extension.limit;
  }

  /** Records a silence that a response, or the closing of the link, has ended. */
  public void onSilence(PeerId border, int silentChecks) {
    int limit = Math.min(MAX_CHECKS, 3 * silentChecks);
    if (limit > CHECKS) {
      extensions.put(
          border, new Extension(Math.max(limit, limitOf(border)), checks + MEMORY_CHECKS));
    }
  }
}
