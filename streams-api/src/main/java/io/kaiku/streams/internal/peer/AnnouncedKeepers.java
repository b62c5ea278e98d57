package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import io.kaiku.services.actor.OfferIndex;
import io.kaiku.services.core.ServiceOffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the peers that have announced each topic as its keepers. An entry remains after the
 * offer is withdrawn, and with {@link #storeIn} also after a restart, because a topic stays durable
 * while its keepers are down. It expires, because a peer may have kept the topic by mistake.
 *
 * <p>An offer has only the hash of a topic, so the right is checked when the topic is asked for.
 * The peer's credential may have expired by then, so an entry has its service name. Thread-safe.
 */
final class AnnouncedKeepers {
  static final long MEMORY_MS = 7 * 86_400_000L;
  private static final int MAX_PER_TOPIC = 8;
  static final String KEEPER_PREFIX = "/kaiku/keeper/";

  /**
   * Ends the key of all entries of a topic, as lines of text. Release 1.1 has stored only the last
   * entry, under the key without it.
   */
  private static final String ALL_SUFFIX = "/all";

  private final int capacity;
  private final SequencedMap<String, List<Entry>> entries = new LinkedHashMap<>();
  private Notes notes = Notes.NONE;

  private record Entry(PeerId keeper, @Nullable String service, long expiresMs) {
    static Entry decode(Bytes stored) throws MalformedException {
      if (stored.size() <= Long.BYTES) {
        throw new MalformedException("the stored keeper is incomplete");
      }
      return new Entry(PeerId.fromBytes(stored.slice(Long.BYTES)), null, stored.beLong(0));
    }

    String line() {
      return expiresMs + " " + keeper + (service == null ? "" : " " + service);
    }

    static List<Entry> parseLines(Bytes stored) throws MalformedException {
      List<Entry> parsed = new ArrayList<>();
      for (String line : stored.utf8().split("\n", -1)) {
        String[] words = line.split(" ", 3);
        if (words.length < 2) {
          throw new MalformedException("the stored keeper is incomplete");
        }
        parsed.add(
            new Entry(
                PeerId.parse(words[1]),
                words.length > 2 ? words[2] : null,
                Long.parseLong(words[0])));
      }
      return parsed;
    }

    /** Returns a copy, which keeps the former service name if the current one is unknown. */
    Entry with(@Nullable String current, long otherExpiresMs) {
      return new Entry(keeper, current == null ? service : current, otherExpiresMs);
    }
  }

  AnnouncedKeepers(int capacity) {
    this.capacity = capacity;
  }

  /** Adds the entries of earlier runs, and stores all entries from now on. */
  synchronized void storeIn(Notes store) {
    var recent = new LinkedHashMap<>(entries);
    entries.clear();
    notes = store;
    store.forEach(
        (key, stored) -> {
          String name = key.utf8();
          try {
            if (name.endsWith(ALL_SUFFIX)) {
              entries.put(
                  name.substring(0, name.length() - ALL_SUFFIX.length()), Entry.parseLines(stored));
            } else {
              entries.putIfAbsent(name, List.of(Entry.decode(stored)));
            }
          } catch (MalformedException | NumberFormatException e) {
            store.remove(key);
          }
        });
    recent.forEach((protocol, known) -> known.forEach(entry -> add(protocol, entry)));
  }

  /** Records all later announcements of keepers. */
  void observe(OfferIndex offers) {
    offers.observeUnchecked(this::onOffer);
  }

  private void onOffer(ServiceOffer offer, @Nullable String service) {
    for (String protocol : offer.services().keySet()) {
      if (protocol.startsWith(KEEPER_PREFIX) && !protocol.endsWith(ALL_SUFFIX)) {
        onAnnounced(protocol, offer.peer(), service);
      }
    }
  }

  synchronized void onAnnounced(String protocol, PeerId keeper, @Nullable String service) {
    add(protocol, new Entry(keeper, service, Long.MAX_VALUE));
  }

  private void add(String protocol, Entry added) {
    List<Entry> known = new ArrayList<>(entries.getOrDefault(protocol, List.of()));
    int index = known.stream().map(Entry::keeper).toList().indexOf(added.keeper);
    if (index < 0) {
      known.add(added);
    } else {
      known.set(index, known.get(index).with(added.service, added.expiresMs));
    }
    if (known.size() > MAX_PER_TOPIC) {
      known.remove(mostRedundant(known));
    }
    put(protocol, known);
  }

  /**
   * Returns the oldest entry whose service has another one, or else the oldest. A service that
   * restarts with new PeerIds thus cannot displace the rightful keeper.
   */
  private static Entry mostRedundant(List<Entry> known) {
    return known.stream()
        .filter(
            entry ->
                known.stream().filter(other -> Objects.equals(other.service, entry.service)).count()
                    > 1)
        .findFirst()
        .orElse(known.getFirst());
  }

  /** Writes only a change, because keepers renew their offers all the time. */
  private void put(String protocol, List<Entry> known) {
    if (!known.equals(entries.putLast(protocol, known))) {
      notes.put(
          Bytes.utf8(protocol + ALL_SUFFIX),
          Bytes.utf8(known.stream().map(Entry::line).collect(Collectors.joining("\n"))));
    }
    while (entries.size() > capacity) {
      remove(entries.firstEntry().getKey());
    }
  }

  private void remove(String protocol) {
    if (entries.remove(protocol) != null) {
      notes.remove(Bytes.utf8(protocol));
      notes.remove(Bytes.utf8(protocol + ALL_SUFFIX));
    }
  }

  /**
   * Records that no possible keeper announces a topic, and returns the last one that has neither
   * expired nor been ruled out by the policy.
   */
  synchronized @Nullable PeerId onMissing(Claim claim, Authorizer authorizer, long nowMs) {
    List<Entry> known =
        entries.getOrDefault(claim.protocol(), List.of()).stream()
            .filter(entry -> nowMs < entry.expiresMs)
            .map(
                entry ->
                    entry.with(
                        authorizer.serviceOf(entry.keeper),
                        Math.min(entry.expiresMs, nowMs + MEMORY_MS)))
            .toList();
    if (known.isEmpty()) {
      remove(claim.protocol());
      return null;
    }
    put(claim.protocol(), known);
    return known.reversed().stream()
        .filter(
            entry -> authorizer.ruleOut(entry.keeper, entry.service, claim.permission()) == null)
        .map(Entry::keeper)
        .findFirst()
        .orElse(null);
  }
}
