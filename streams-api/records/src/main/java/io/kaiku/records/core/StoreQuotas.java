package io.kaiku.records.core;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides which slot a full store evicts, by max-min fairness among networks.
 *
 * <p>Owners and PeerIds cost nothing, so each slot is charged to the network that has sent it. A
 * new slot evicts the newest slot of the network that holds the most, provided that this leaves
 * that network no less than the sender's.
 *
 * <p>Honest servers and readers pass on an attacker's entries from their own networks. Copies
 * therefore compete in a pool of their own, apart from the entries that their writers have sent.
 * Each pool is entitled to half of the store, and may use what the other leaves.
 */
final class StoreQuotas {
  /** The slots of one network in one pool, oldest first. */
  private record Account(String network, SequencedSet<SlotId> slots) {
    int size() {
      return slots.size();
    }
  }

  private static final class Pool {
    final Map<String, Account> accounts = new LinkedHashMap<>();
    final TreeSet<Account> bySize =
        new TreeSet<>(Comparator.comparingInt(Account::size).thenComparing(Account::network));
    int size;
  }

  private final Pool originals = new Pool();
  private final Pool copies = new Pool();

  private Pool poolOf(Origin origin) {
    return origin.isWriter() ? originals : copies;
  }

  void charge(SlotId slot, Origin origin) {
    Pool pool = poolOf(origin);
    Account account =
        pool.accounts.computeIfAbsent(
            origin.network(), network -> new Account(network, new LinkedHashSet<>()));
    pool.bySize.remove(account);
    account.slots.add(slot);
    pool.bySize.add(account);
    pool.size++;
  }

  void release(SlotId slot, Origin origin) {
    Pool pool = poolOf(origin);
    Account account = Objects.requireNonNull(pool.accounts.get(origin.network()));
    pool.bySize.remove(account);
    account.slots.remove(slot);
    pool.size--;
    if (account.slots.isEmpty()) {
      pool.accounts.remove(origin.network());
    } else {
      pool.bySize.add(account);
    }
  }

  /** Returns the slot that must make room for a new one, or null if the new one is rejected. */
  @Nullable SlotId victimFor(Origin origin) {
    Pool own = poolOf(origin);
    Pool other = origin.isWriter() ? copies : originals;
    if (other.size >= own.size + 2) {
      return other.bySize.last().slots.getLast();
    }
    Account sender = own.accounts.get(origin.network());
    int held = sender == null ? 0 : sender.size();
    return own.size > 0 && own.bySize.last().size() >= held + 2
        ? own.bySize.last().slots.getLast()
        : null;
  }
}
