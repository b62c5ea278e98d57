package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The latest credential of each peer, numbered in the order of arrival. */
final class CredentialTable {
  /**
   * The size limit for the credentials of one service. One certificate can sign any number of
   * credentials, which must not displace those of other services.
   */
  private static final int MAX_SERVICE_BYTES = 8 << 20;

  private static final int MAX_BYTES = 64 << 20;

  private final Map<PeerId, Long> numbers = new LinkedHashMap<>();
  private final NavigableMap<Long, Credential> byNumber = new TreeMap<>();
  private final Map<String, Integer> serviceBytes = new LinkedHashMap<>();
  private int bytes;
  private long latest;

  @Nullable Credential get(PeerId peer) {
    Long number = numbers.get(peer);
    return number == null ? null : byNumber.get(number);
  }

  Collection<Credential> all() {
    return byNumber.values();
  }

  /** Returns the credentials that have arrived after the one with a number. */
  NavigableMap<Long, Credential> after(long number) {
    return byNumber.tailMap(number, false);
  }

  /** Returns the highest number that has been assigned. */
  long latest() {
    return latest;
  }

  /** Adds or replaces a credential. The renewal of one that is held always has room. */
  void put(Credential credential) throws MalformedException {
    Credential earlier = get(credential.peer());
    if (earlier == null || !earlier.service().equals(credential.service())) {
      if (serviceBytes.getOrDefault(credential.service(), 0) >= MAX_SERVICE_BYTES) {
        throw new MalformedException(
            "too many processes of " + credential.service() + " have started in the last hour");
      }
      if (bytes >= MAX_BYTES) {
        throw new MalformedException("too many processes have started in the last hour");
      }
    }
    if (earlier != null) {
      remove(earlier);
    }
    numbers.put(credential.peer(), ++latest);
    byNumber.put(latest, credential);
    account(credential, 1);
  }

  /** Removes the credentials that match, and returns whether there were any. */
  boolean removeIf(Predicate<Credential> condition) {
    List<Credential> matching = all().stream().filter(condition).toList();
    matching.forEach(this::remove);
    return !matching.isEmpty();
  }

  void remove(Credential credential) {
    byNumber.remove(numbers.remove(credential.peer()));
    account(credential, -1);
  }

  private void account(Credential credential, int sign) {
    int change = sign * credential.encoded().size();
    bytes += change;
    serviceBytes.merge(
        credential.service(), change, (sum, more) -> sum + more == 0 ? null : sum + more);
  }
}
