package io.kaiku.durable.core.rpc;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keepers of a topic and their rules, as clients learn them. It follows from a {@link
 * TopicEntry} and the {@link Roster}, unless the topic still has publisher order.
 *
 * @param version from 1; each change needs a higher one
 * @param keepers the data centre of each keeper
 * @param retired former keepers of a topic with publisher order that may still have batches
 * @param copies the number of different stores that must have synced an event before it is
 *     acknowledged
 * @param dataCentres the number of data centres that those stores must be in
 * @param topicId the {@link TopicEntry#id} of an ordered topic, or 0 if the topic has publisher
 *     order
 */
public record Manifest(
    long version,
    SequencedMap<PeerId, String> keepers,
    List<PeerId> retired,
    int copies,
    int dataCentres,
    Retention retention,
    Access access,
    long topicId,
    TopicSite site) {

  /** The most keepers, and the most retired ones. */
  public static final int MAX_KEEPERS = 9;

  /** The most bytes of an event with its attributes. */
  public static final int MAX_EVENT_BYTES = 1 << 20;

  /** The most peers in an access list. */
  public static final int MAX_ALLOWED = 1_024;

  /**
   * Limits what a keeper holds.
   *
   * @param maxAgeMs {@link #AUTO_AGE_MS}, or the {@linkplain #stated form} of an age at which
   *     events are deleted even if they are still needed
   * @param discardsOldest whether old events are deleted at the size limit; otherwise new ones are
   *     refused
   * @param maxEventsPerPublisher the number of kept events of one peer at which its new ones are
   *     refused, or 0 for no limit
   * @param table null unless the topic is a table, whose events do not expire by their age
   */
  public record Retention(
      long maxAgeMs,
      long maxBytes,
      boolean discardsOldest,
      long maxEventsPerPublisher,
      @Nullable TableRules table) {
    /**
     * The age {@code auto}: events stay for seven days, and then for as long as a subscription,
     * another site or an open dead letter needs them. It is a value and not a further field,
     * because the members of a group must store the same bytes whatever their release, and because
     * topics were stored with this value when it was a hard limit by default.
     */
    public static final long AUTO_AGE_MS = 7 * 86_400_000L;

    /** Returns the form of an age that the user has stated. Seven days gain a millisecond. */
    public static long stated(long ageMs) {
      return ageMs == AUTO_AGE_MS ? ageMs + 1 : ageMs;
    }

    /** Returns an age as it is shown to the user, who may have {@linkplain #stated stated} it. */
    public static long shown(long maxAgeMs) {
      return maxAgeMs == stated(AUTO_AGE_MS) ? AUTO_AGE_MS : maxAgeMs;
    }

    /** Returns whether events stay beyond their age while they are needed. */
    public boolean keepsNeeded() {
      return maxAgeMs == AUTO_AGE_MS;
    }

    /** Returns whether a stated age or size can delete an event that is still needed. */
    public boolean mayLose() {
      return (!keepsNeeded() && maxAgeMs < Batch.MAX_NUMBER)
          || (discardsOldest && maxBytes < Long.MAX_VALUE);
    }

    /** Returns whether it is {@code auto}, and another one differs only by stating seven days. */
    public boolean isStatedBy(Retention other) {
      return keepsNeeded() && other.equals(withAge(stated(AUTO_AGE_MS)));
    }

    public Retention withAge(long ageMs) {
      return new Retention(ageMs, maxBytes, discardsOldest, maxEventsPerPublisher, table);
    }

    /** Returns the limits of a table, or with null, the same limits for an ordinary topic. */
    public Retention withTable(@Nullable TableRules rules) {
      return new Retention(maxAgeMs, maxBytes, discardsOldest, maxEventsPerPublisher, rules);
    }

    /** Creates the limits of a topic that is no table. */
    public Retention(
        long maxAgeMs, long maxBytes, boolean discardsOldest, long maxEventsPerPublisher) {
      this(maxAgeMs, maxBytes, discardsOldest, maxEventsPerPublisher, null);
    }

    /** Creates the limits without a quota. */
    public Retention(long maxAgeMs, long maxBytes, boolean discardsOldest) {
      this(maxAgeMs, maxBytes, discardsOldest, 0);
    }

    /** Checks the limits. */
    public Retention {
      require(
          maxAgeMs > 0
              && maxAgeMs <= Batch.MAX_NUMBER
              && maxBytes > 0
              && maxEventsPerPublisher >= 0,
          "the age and the size limits must be positive");
    }
  }

  /**
   * The peers that may use a topic. Null allows all peers.
   *
   * @param readers may replay, and be members of subscriptions
   * @param managers may create, reset and delete subscriptions
   */
  public record Access(
      @Nullable List<PeerId> publishers,
      @Nullable List<PeerId> readers,
      @Nullable List<PeerId> managers) {
    public static final Access OPEN = new Access(null, null, null);

    /** Checks the sizes of the lists. */
    public Access {
      require(
          Stream.of(publishers, readers, managers)
              .allMatch(list -> list == null || list.size() <= MAX_ALLOWED),
          "an access list can have at most " + MAX_ALLOWED + " peers");
    }

    /** Returns these lists, with that of the fallback in place of each missing one. */
    public Access orElse(Access fallback) {
      return new Access(
          publishers != null ? publishers : fallback.publishers,
          readers != null ? readers : fallback.readers,
          managers != null ? managers : fallback.managers);
    }

    /** Returns the lists of the topic's dead letters, which its readers publish. */
    public Access forDeadLetters() {
      return new Access(readers, readers, managers);
    }

    /** Translates the lists. The readers stand in for a missing list of managers. */
    public LocalPolicy toPolicy() {
      return LocalPolicy.OPEN
          .limit(Right.PUBLISH, publishers)
          .limit(Right.SUBSCRIBE, readers)
          .limit(Right.CREATE, managers == null ? readers : managers);
    }
  }

  /** Checks that the keepers can meet the acknowledgement rule. */
  public Manifest {
    require(version > 0, "the version must be at least 1");
    require(
        !keepers.isEmpty() && keepers.size() <= MAX_KEEPERS && retired.size() <= MAX_KEEPERS,
        "a topic needs 1 to " + MAX_KEEPERS + " keepers, and can have as many retired ones");
    require(Collections.disjoint(keepers.keySet(), retired), "a keeper cannot also be retired");
    require(
        copies >= 1 && copies <= keepers.size(),
        "copies must be 1 to the number of keepers, " + keepers.size());
    require(
        keepers.values().stream().allMatch(DurableMessage::fitsText),
        "the name of a data centre is too long");
    long available = Math.min(copies, keepers.values().stream().distinct().count());
    require(
        dataCentres >= 1 && dataCentres <= available,
        "these keepers and copies allow 1 to " + available + " data centres");
    keepers = Collections.unmodifiableSequencedMap(new LinkedHashMap<>(keepers));
    retired = List.copyOf(retired);
  }

  /** Creates the manifest of a topic that has publisher order. */
  public Manifest(
      long version,
      SequencedMap<PeerId, String> keepers,
      List<PeerId> retired,
      int copies,
      int dataCentres,
      Retention retention,
      Access access) {
    this(version, keepers, retired, copies, dataCentres, retention, access, 0, TopicSite.NONE);
  }

  /** Returns whether a leader puts all events into one order. */
  public boolean isOrdered() {
    return topicId != 0;
  }

  /** Returns the rules of a table, or null for any other topic. */
  public @Nullable TableRules table() {
    return retention.table;
  }

  /** Returns whether no other keeper can have any of its events. */
  public boolean hasOneKeeper() {
    return keepers.size() == 1 && retired.isEmpty();
  }

  /** Returns the site of its keepers, or an empty string if they span several. */
  public String siteName() {
    return site.isReplicated() ? site.name() : TopicSite.of(keepers);
  }

  /** Returns the manifest of the topic's dead letters. */
  public Manifest forDeadLetters() {
    return new Manifest(
        version,
        keepers,
        retired,
        copies,
        dataCentres,
        retention.table == null
            ? retention
            : retention.withTable(null).withAge(Retention.AUTO_AGE_MS),
        access.forDeadLetters(),
        topicId,
        site.with(TopicSite.State.ACTIVE));
  }

  /** Returns what a client needs to know. */
  public Manifest withoutAccessLists() {
    return new Manifest(
        version, keepers, retired, copies, dataCentres, retention, Access.OPEN, topicId, site);
  }

  public boolean isKeeper(PeerId peer) {
    return keepers.containsKey(peer);
  }

  /** Returns the least number of keepers of which any two sets overlap. */
  public int majority() {
    return keepers.size() / 2 + 1;
  }

  /** Returns whether a majority of the keepers is among some peers. */
  public boolean isMajority(Collection<PeerId> peers) {
    int count = 0;
    for (PeerId keeper : keepers.keySet()) {
      count += peers.contains(keeper) ? 1 : 0;
    }
    return count >= majority();
  }

  /**
   * Returns whether some copies meet the acknowledgement rule.
   *
   * @param stores the store id of each peer that has a copy. Peers that are not keepers do not
   *     count, and those that share a store count once.
   */
  public boolean isMetBy(Map<PeerId, Bytes> stores) {
    Set<Bytes> distinct = new HashSet<>();
    Set<String> places = new HashSet<>();
    keepers.forEach(
        (keeper, dataCentre) -> {
          Bytes store = stores.get(keeper);
          if (store != null && distinct.add(store)) {
            places.add(dataCentre);
          }
        });
    return distinct.size() >= copies && places.size() >= dataCentres;
  }

  /** Returns whether the rule could be met without some of the keepers. */
  public boolean canBeMetWithout(Collection<PeerId> excluded) {
    Map<PeerId, Bytes> others = new HashMap<>();
    keepers.keySet().stream()
        .filter(keeper -> !excluded.contains(keeper))
        .forEach(keeper -> others.put(keeper, keeper.bytes()));
    return isMetBy(others);
  }

  /**
   * Returns the time before which a stream's last event must lie for the stream to be forgotten.
   * Until then, a subscription can learn how many of its events it has missed.
   */
  public long forgetBeforeMs(long horizonMs) {
    return horizonMs - 2 * retention.maxAgeMs;
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
