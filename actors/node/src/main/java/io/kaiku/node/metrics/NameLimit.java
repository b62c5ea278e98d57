package io.kaiku.node.metrics;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * Bounds a set of names that outside systems never forget, such as those of series and spans.
 *
 * <p>The first names are all admitted. As many again are reserved for small families, so that
 * generated names such as {@code users.17} cannot displace a service that is first used later. A
 * family is the letters before a name's first punctuation mark. Names with a digit before that
 * mark, such as UUIDs, are one family. Thread-safe.
 */
public final class NameLimit {
  private static final int SMALL_FAMILY = 8;
  private static final Pattern SEPARATOR = Pattern.compile("[^\\p{L}\\p{N}]");

  private final int unreserved;
  private final Set<String> admitted = ConcurrentHashMap.newKeySet();
  private final Map<String, Integer> families = new HashMap<>();

  /** Creates a limit that admits this many names of any kind, and at most twice as many in all. */
  public NameLimit(int unreserved) {
    this.unreserved = unreserved;
  }

  /** Returns whether a name may appear as it is. The result for one name never changes. */
  public boolean admits(String name) {
    return admitted.contains(name) || admit(name, familyOf(name));
  }

  private synchronized boolean admit(String name, String family) {
    boolean fits =
        admitted.size() < unreserved
            || (admitted.size() < 2 * unreserved
                && families.getOrDefault(family, 0) < SMALL_FAMILY);
    if (fits && admitted.add(name)) {
      families.merge(family, 1, Integer::sum);
    }
    return admitted.contains(name);
  }

  private static String familyOf(String name) {
    String first = SEPARATOR.split(name, 2)[0];
    return first.chars().anyMatch(Character::isDigit) ? "" : first;
  }
}
