package io.kaiku.node.metrics;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Bounds a set of names that outside systems never forget, such as those of series and spans.
 *
 * <p>The first names are all admitted. As many again are reserved for small families, so that
 * generated names such as {@code users.17} cannot displace a service that is first used later. The
 * names of a family have the same first word, and either all or none of them have a digit. So
 * {@code com.acme.users.17} does not displace {@code com.acme.taxes}. Names with a digit in their
 * first word, such as UUIDs, are one family. Thread-safe.
 */
public final class NameLimit {
  private static final int SMALL_FAMILY = 8;

  private final int unreserved;
  private final Set<String> admitted = ConcurrentHashMap.newKeySet();
  private final Map<Family, Integer> families = new ConcurrentHashMap<>();

  private record Family(String firstWord, boolean hasDigits) {}

  /** Creates a limit that admits this many names of any kind, and at most twice as many in all. */
  public NameLimit(int unreserved) {
    this.unreserved = unreserved;
  }

  /** Returns whether a name may appear as it is. The result for one name never changes. */
  public boolean admits(String name) {
    if (admitted.contains(name)) {
      return true;
    }
    // A refused name can come with each message, so refusing it takes no lock.
    Family family = familyOf(name);
    if (hasRoom(family)) {
      admit(name, family);
    }
    return admitted.contains(name);
  }

  private synchronized void admit(String name, Family family) {
    if (hasRoom(family) && admitted.add(name)) {
      families.merge(family, 1, Integer::sum);
    }
  }

  /** Names without a digit are rarely generated, and often share a prefix such as a domain. */
  private boolean hasRoom(Family family) {
    int size = admitted.size();
    int share = family.hasDigits ? SMALL_FAMILY : Math.max(SMALL_FAMILY, unreserved / 4);
    return size < unreserved || (size < 2 * unreserved && families.getOrDefault(family, 0) < share);
  }

  private static Family familyOf(String name) {
    int end = 0;
    while (end < name.length() && !Character.isLetterOrDigit(name.charAt(end))) {
      end++;
    }
    while (end < name.length() && Character.isLetter(name.charAt(end))) {
      end++;
    }
    int digit = end;
    while (digit < name.length() && !Character.isDigit(name.charAt(digit))) {
      digit++;
    }
    boolean hasDigits = digit < name.length();
    return new Family(hasDigits && digit == end ? "" : name.substring(0, end), hasDigits);
  }
}
