package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The name and the properties of an {@linkplain DurableTopic ordered topic}, for the {@link
 * TopicCatalogue}. Immutable.
 *
 * <pre>{@code
 * TopicDefinition orders = TopicDefinition.of("orders").withMaxAge(Duration.ofDays(30));
 * }</pre>
 *
 * <p>A definition states only the properties that have been set, and its accessors return the
 * defaults of the others. A new topic takes those others from the settings {@code kaiku.durable} of
 * its keepers, and its access lists from the peer that declares it. A definition from the keepers
 * states all properties. Invalid arguments cause a {@link KaikuException.Misconfigured}.
 */
public final class TopicDefinition {
  private static final Duration MIN_AGE = Duration.ofMillis(TopicSpec.MIN_AGE_MS);
  private static final Duration MAX_DURATION = Duration.ofMillis(Batch.MAX_NUMBER);
  private static final TopicSpec DEFAULTS =
      new TopicSpec(
          new Manifest.Retention(Manifest.Retention.AUTO_AGE_MS, Long.MAX_VALUE, false),
          Manifest.Access.OPEN,
          0,
          0,
          Duration.ofMinutes(2).toMillis(),
          0);

  private final String name;
  private final Map<Property, Object> stated;

  /** Empty unless they are stated. */
  private final List<String> sites;

  private enum Property {
    MAX_AGE,
    MAX_BYTES,
    DISCARD_OLDEST,
    MAX_EVENTS_PER_PUBLISHER,
    DEDUPLICATION_WINDOW,
    COPIES,
    DATA_CENTRES,
    PUBLISHERS,
    READERS,
    MANAGERS,
    TABLE,
    KEY_EXPIRY,
    WRITING_SITE;

    Object in(TopicSpec spec) {
      Manifest.Retention retention = spec.retention();
      return switch (this) {
        case MAX_AGE -> new Age(retention.maxAgeMs());
        case MAX_BYTES -> retention.maxBytes() == Long.MAX_VALUE ? 0 : retention.maxBytes();
        case DISCARD_OLDEST -> retention.discardsOldest();
        case MAX_EVENTS_PER_PUBLISHER -> retention.maxEventsPerPublisher();
        case DEDUPLICATION_WINDOW -> Duration.ofMillis(spec.deduplicationMs());
        case COPIES -> spec.copies();
        case DATA_CENTRES -> spec.dataCentres();
        case PUBLISHERS -> PeerList.of(spec.access().publishers());
        case READERS -> PeerList.of(spec.access().readers());
        case MANAGERS -> PeerList.of(spec.access().managers());
        case TABLE -> spec.table() != null;
        case KEY_EXPIRY ->
            Duration.ofMillis(
                Objects.requireNonNullElse(spec.table(), TableRules.PLAIN).expiryMs());
        case WRITING_SITE -> Objects.requireNonNullElse(spec.table(), TableRules.PLAIN).writers();
      };
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /** A max-age in the form in which keepers store it. */
  private record Age(long storedMs) {
    static final Age AUTO = new Age(Manifest.Retention.AUTO_AGE_MS);

    Duration duration() {
      return Duration.ofMillis(Manifest.Retention.shown(storedMs));
    }

    /** Returns whether it can delete an event that another age keeps. */
    boolean isBelow(Age other) {
      return other.equals(AUTO)
          ? !equals(AUTO) && storedMs < Batch.MAX_NUMBER
          : duration().compareTo(other.duration()) < 0;
    }

    @Override
    public String toString() {
      return equals(AUTO) ? "auto" : duration().toString();
    }
  }

  /** An access list in its natural order, or the absence of one. */
  private record PeerList(@Nullable List<PeerId> peers) {
    static PeerList of(@Nullable Collection<PeerId> peers) {
      return new PeerList(peers == null ? null : peers.stream().sorted().toList());
    }

    Optional<Set<PeerId>> toSet() {
      return Optional.ofNullable(peers)
          .map(all -> Collections.unmodifiableSet(new LinkedHashSet<>(all)));
    }

    /**
     * Returns what keepers disclose of this list to a peer that does not manage their catalogue.
     */
    PeerList seenBy(PeerId peer) {
      return peers == null ? this : new PeerList(peers.stream().filter(peer::equals).toList());
    }

    @Override
    public String toString() {
      return Objects.toString(peers, "no list");
    }
  }

  private TopicDefinition(String name, Map<Property, Object> stated, List<String> sites) {
    this.sites = sites;
    this.name = name;
    this.stated = stated;
  }

  /**
   * Returns a definition that states no property.
   *
   * @param name up to 200 bytes of UTF-8. The topic of a {@link Postbox} is {@code <name>.postbox}.
   * @throws KaikuException.TopicRefused if no durable topic can have this name
   */
  public static TopicDefinition of(String name) {
    checkName(name);
    return new TopicDefinition(name, new EnumMap<>(Property.class), List.of());
  }

  /**
   * Returns the definition of a {@link Table}, which keeps the latest value of each key instead of
   * deleting events by their age. It can have sites, copies, access lists and a size limit.
   *
   * @throws KaikuException.TopicRefused if no durable topic can have this name
   */
  public static TopicDefinition table(String name) {
    return of(name).with(Property.TABLE, true);
  }

  static TopicDefinition from(TopicEntry entry) {
    return new TopicDefinition(
        entry.name(), from(entry.name(), entry.spec()).stated, entry.site().all());
  }

  static TopicDefinition from(String name, TopicSpec spec) {
    Map<Property, Object> all = new EnumMap<>(Property.class);
    for (Property property : Property.values()) {
      if (spec.table() != null || property.compareTo(Property.TABLE) < 0) {
        all.put(property, property.in(spec));
      }
    }
    return new TopicDefinition(name, all, List.of());
  }

  static void checkName(String name) {
    String objection = TopicEntry.objectionTo(name);
    if (objection != null) {
      throw new KaikuException.TopicRefused(name, objection, "use another name");
    }
  }

  /**
   * Returns a copy that deletes events at this age, which is at least an hour, even if they are not
   * yet handled. The default is {@link #withAutoMaxAge}.
   */
  public TopicDefinition withMaxAge(Duration maxAge) {
    require(maxAge.compareTo(MIN_AGE) >= 0, Property.MAX_AGE, maxAge, "at least an hour");
    return with(Property.MAX_AGE, new Age(Manifest.Retention.stated(limited(maxAge).toMillis())));
  }

  /**
   * Returns a copy that keeps events for seven days, and then for as long as a subscription,
   * another site or an open dead letter needs them. This is the default.
   */
  public TopicDefinition withAutoMaxAge() {
    return with(Property.MAX_AGE, Age.AUTO);
  }

  /** Returns a copy with a size limit at each keeper. The default is 0, for no limit. */
  public TopicDefinition withMaxBytes(long maxBytes) {
    require(maxBytes >= 0, Property.MAX_BYTES, maxBytes, "0 or more");
    return with(Property.MAX_BYTES, maxBytes == Long.MAX_VALUE ? 0 : maxBytes);
  }

  /**
   * Returns a copy that deletes its oldest events at the size limit, or that refuses new ones,
   * which is the default.
   */
  public TopicDefinition withDiscardOldest(boolean discardOldest) {
    return with(Property.DISCARD_OLDEST, discardOldest);
  }

  /**
   * Returns a copy that refuses the new events of a peer while it holds this many of them. The
   * default is 0, for no limit, or for 10,000 in a postbox.
   */
  public TopicDefinition withMaxEventsPerPublisher(long maxEventsPerPublisher) {
    require(
        maxEventsPerPublisher >= 0,
        Property.MAX_EVENTS_PER_PUBLISHER,
        maxEventsPerPublisher,
        "0 or more");
    return with(Property.MAX_EVENTS_PER_PUBLISHER, maxEventsPerPublisher);
  }

  /**
   * Returns a copy that remembers each {@linkplain Meta#eventId(String) event ID} for this time,
   * which must not exceed the maximum age. The default is 2 minutes, and zero turns deduplication
   * off. A group of keepers remembers a million IDs for all its topics, beyond which publishers
   * wait.
   */
  public TopicDefinition withDeduplicationWindow(Duration deduplicationWindow) {
    require(
        deduplicationWindow.isZero() || deduplicationWindow.compareTo(Duration.ofMillis(1)) >= 0,
        Property.DEDUPLICATION_WINDOW,
        deduplicationWindow,
        "at least a millisecond, or zero to turn deduplication off");
    return with(Property.DEDUPLICATION_WINDOW, limited(deduplicationWindow));
  }

  /**
   * Returns a copy that needs at least this many synced copies of each acknowledged event. An
   * ordered topic always waits for a majority of its keepers, so they refuse the topic if their
   * majority is smaller. The default is 0, for any majority.
   */
  public TopicDefinition withCopies(int copies) {
    requireCount(Property.COPIES, copies);
    return with(Property.COPIES, copies);
  }

  /**
   * Returns a copy that needs every majority of its keepers to span this many data centres. The
   * default is 0, for any number.
   */
  public TopicDefinition withDataCentres(int dataCentres) {
    requireCount(Property.DATA_CENTRES, dataCentres);
    return with(Property.DATA_CENTRES, dataCentres);
  }

  /**
   * Returns a copy that is <em>replicated</em>: each of these data centres keeps the topic at its
   * own keeper or group, and imports the events of the others. A site thus stores and consumes at
   * local speed, also while it is cut off. Every site gets each event once, and after all events
   * that its own site had when it was published. Concurrent events can have different orders in
   * different sites.
   *
   * <p>Offsets, subscriptions, dead letters and event IDs are local to a site, and a subscription
   * must state its {@link Origins}. The events that no other site has imported are lost with their
   * site. A replicated topic stays one, but can be reduced to a single site.
   *
   * @param sites the names of 1 to 16 data centres
   */
  public TopicDefinition withSites(String... sites) {
    String objection = TopicSite.objectionTo(List.of(sites));
    if (objection != null) {
      throw new KaikuException.Misconfigured(
          "sites", "the sites of topic " + name + " cannot be " + List.of(sites), objection);
    }
    return new TopicDefinition(name, stated, TopicSite.sorted(List.of(sites)));
  }

  /**
   * Returns a table that deletes each key which has not been written for this time. Time without a
   * leader of the keepers does not count, so a key expires late after an outage, and never early.
   *
   * @param keyExpiry at least 100 ms; the default is zero, for no expiry
   */
  public TopicDefinition withKeyExpiry(Duration keyExpiry) {
    require(
        keyExpiry.isZero() || keyExpiry.compareTo(Duration.ofMillis(TableRules.MIN_EXPIRY_MS)) >= 0,
        Property.KEY_EXPIRY,
        keyExpiry,
        "at least 100 ms, or zero for no expiry");
    return withOfTable(Property.KEY_EXPIRY, limited(keyExpiry));
  }

  /**
   * Returns a table of whose {@linkplain #withSites sites} only this one takes writes. The peers of
   * the others send theirs there, and read in their own site. While they are cut off, they can only
   * read. A table with sites must state this or {@link #withEverySiteWriting}.
   */
  public TopicDefinition withHomeSite(String site) {
    require(
        TopicSite.objectionTo(List.of(site)) == null && !site.equals(TableRules.EVERY_SITE),
        Property.WRITING_SITE,
        "'" + site + "'",
        "the name of one of its sites");
    return withOfTable(Property.WRITING_SITE, site);
  }

  /**
   * Returns a table that takes writes in each of its {@linkplain #withSites sites}, also while they
   * are cut off. Of concurrent writes of a key, that with the highest {@link Version} wins in all
   * sites, and the others are dropped. It refuses conditional writes and updates.
   */
  public TopicDefinition withEverySiteWriting() {
    return withOfTable(Property.WRITING_SITE, TableRules.EVERY_SITE);
  }

  private TopicDefinition withOfTable(Property property, Object value) {
    require(isTable(), property, "set, because it is no table", "TopicDefinition.table");
    return with(property, value);
  }

  /**
   * Returns a copy to which only these peers may publish.
   *
   * @param peers up to 1,024, or null for no list
   */
  public TopicDefinition withPublishers(@Nullable Set<PeerId> peers) {
    return withList(Property.PUBLISHERS, peers);
  }

  /**
   * Returns a copy whose stored events only these peers may read.
   *
   * @param peers up to 1,024, or null for no list
   */
  public TopicDefinition withReaders(@Nullable Set<PeerId> peers) {
    return withList(Property.READERS, peers);
  }

  /**
   * Returns a copy whose subscriptions only these peers may create, reset and delete. Without this
   * list, its readers may. It gives no right to change the topic itself.
   *
   * @param peers up to 1,024, or null for no list
   */
  public TopicDefinition withManagers(@Nullable Set<PeerId> peers) {
    return withList(Property.MANAGERS, peers);
  }

  /** Returns the name of the topic. */
  public String name() {
    return name;
  }

  /** Returns how long events are kept, or with {@link #autoMaxAge}, how long at least. */
  public Duration maxAge() {
    return age().duration();
  }

  /** Returns whether events {@linkplain #withAutoMaxAge stay while they are needed}. */
  public boolean autoMaxAge() {
    return age().equals(Age.AUTO);
  }

  private Age age() {
    return (Age) valueOf(Property.MAX_AGE);
  }

  /** Returns the size limit at each keeper, or 0 if there is none. */
  public long maxBytes() {
    return (long) valueOf(Property.MAX_BYTES);
  }

  /** Returns whether the oldest events are deleted at the size limit. */
  public boolean discardOldest() {
    return (boolean) valueOf(Property.DISCARD_OLDEST);
  }

  /** Returns the quota of each publisher, or 0 for the default. */
  public long maxEventsPerPublisher() {
    return (long) valueOf(Property.MAX_EVENTS_PER_PUBLISHER);
  }

  /** Returns how long an event ID is remembered. */
  public Duration deduplicationWindow() {
    return (Duration) valueOf(Property.DEDUPLICATION_WINDOW);
  }

  /** Returns the least number of copies, or 0 for any majority. */
  public int copies() {
    return (int) valueOf(Property.COPIES);
  }

  /** Returns the least number of data centres, or 0 for any. */
  public int dataCentres() {
    return (int) valueOf(Property.DATA_CENTRES);
  }

  /** Returns the sites in their natural order, or an empty list if it is not replicated. */
  public List<String> sites() {
    return sites;
  }

  /** Returns whether it is the definition of a {@link Table}. */
  public boolean isTable() {
    return (boolean) valueOf(Property.TABLE);
  }

  /** Returns the time after which a table deletes an unchanged key, or zero. */
  public Duration keyExpiry() {
    return (Duration) valueOf(Property.KEY_EXPIRY);
  }

  /** Returns the only site that takes the writes of a table, if it states one. */
  public Optional<String> homeSite() {
    return Optional.of(rules().home()).filter(site -> !site.isEmpty());
  }

  /** Returns whether each site of a table takes writes. */
  public boolean everySiteWrites() {
    return rules().writers().equals(TableRules.EVERY_SITE);
  }

  private TableRules rules() {
    return new TableRules((String) valueOf(Property.WRITING_SITE), keyExpiry().toMillis());
  }

  /** Returns the list of publishers, if it has one. */
  public Optional<Set<PeerId>> publishers() {
    return listOf(Property.PUBLISHERS).toSet();
  }

  /** Returns the list of readers, if it has one. */
  public Optional<Set<PeerId>> readers() {
    return listOf(Property.READERS).toSet();
  }

  /** Returns the list of managers, if it has one. */
  public Optional<Set<PeerId>> managers() {
    return listOf(Property.MANAGERS).toSet();
  }

  /** Returns an entry with the stated properties and sites, and with the others from a base. */
  TopicEntry applyTo(TopicEntry base) {
    return base.with(applyTo(base.spec()))
        .with(sites.isEmpty() ? base.site() : base.site().with(sites));
  }

  /** Returns a specification with the stated properties, and with the others from a base. */
  TopicSpec applyTo(TopicSpec base) {
    TopicDefinition merged =
        from(name, isTable() && base.table() == null ? base.asTable(TableRules.PLAIN) : base);
    merged.stated.putAll(stated);
    return merged.toSpec();
  }

  private TopicSpec toSpec() {

    require(
        deduplicationWindow().compareTo(maxAge()) <= 0,
        Property.DEDUPLICATION_WINDOW,
        deduplicationWindow(),
        "at most the max-age, " + maxAge());
    return new TopicSpec(
        new Manifest.Retention(
            age().storedMs,
            maxBytes() == 0 ? Long.MAX_VALUE : maxBytes(),
            discardOldest(),
            maxEventsPerPublisher(),
            isTable() ? rules() : null),
        new Manifest.Access(
            listOf(Property.PUBLISHERS).peers,
            listOf(Property.READERS).peers,
            listOf(Property.MANAGERS).peers),
        copies(),
        dataCentres(),
        deduplicationWindow().toMillis(),
        0);
  }

  /** Returns the names of the access lists that this definition has and another lacks. */
  List<String> listsMissingFrom(TopicDefinition actual) {
    return Stream.of(Property.PUBLISHERS, Property.READERS, Property.MANAGERS)
        .filter(list -> listOf(list).peers != null && actual.listOf(list).peers == null)
        .map(Property::toString)
        .toList();
  }

  /** Describes each stated property of which the existing topic gives less. */
  List<String> shortfallsOf(TopicDefinition actual) {
    if (isTable() != actual.isTable()) {
      return List.of(
          isTable()
              ? "it is not a table"
              : "it is a table, which keeps only the latest event of each key");
    }
    List<String> shortfalls = new ArrayList<>();
    stated.forEach(
        (property, value) -> {
          if (givesLess(actual, property)) {
            shortfalls.add(property + " is " + actual.valueOf(property) + " instead of " + value);
          }
        });
    if (!actual.sites.containsAll(sites)) {
      shortfalls.add("the sites are " + actual.sites + " instead of " + sites);
    }
    return shortfalls;
  }

  private boolean givesLess(TopicDefinition actual, Property property) {
    return switch (property) {
      case MAX_AGE -> actual.age().isBelow(age());
      case MAX_BYTES -> isLower(actual.maxBytes(), maxBytes());
      case DISCARD_OLDEST -> actual.discardOldest() && actual.maxBytes() != 0 && !discardOldest();
      // Zero stands for the default, which a postbox replaces.
      case MAX_EVENTS_PER_PUBLISHER ->
          maxEventsPerPublisher() != 0
              && isLower(actual.maxEventsPerPublisher(), maxEventsPerPublisher());
      case DEDUPLICATION_WINDOW ->
          actual.deduplicationWindow().compareTo(deduplicationWindow()) < 0;
      case COPIES -> actual.copies() < copies();
      case DATA_CENTRES -> actual.dataCentres() < dataCentres();
      case KEY_EXPIRY ->
          isLower(actual.keyExpiry().toMillis(), keyExpiry().toMillis())
              || (actual.keyExpiry().isZero() && !keyExpiry().isZero());
      case WRITING_SITE -> !actual.rules().writers().equals(rules().writers());
      case PUBLISHERS, READERS, MANAGERS, TABLE -> false;
    };
  }

  /** Compares two limits, of which 0 is none. */
  private static boolean isLower(long limit, long other) {
    return limit != 0 && (other == 0 || limit < other);
  }

  /**
   * Describes each stated property that differs in the definition which the keepers have sent to a
   * peer.
   */
  List<String> differencesFrom(TopicDefinition actual, PeerId self) {
    List<String> differences = new ArrayList<>();
    stated.forEach(
        (property, value) -> {
          Object found = actual.valueOf(property);
          if (!value.equals(found)
              && !(value instanceof PeerList list && list.seenBy(self).equals(found))) {
            differences.add(property + " is " + found + " instead of " + value);
          }
        });
    if (!sites.isEmpty() && !sites.equals(actual.sites)) {
      differences.add("the sites are " + actual.sites + " instead of " + sites);
    }
    return differences;
  }

  private Object valueOf(Property property) {
    return stated.getOrDefault(property, property.in(DEFAULTS));
  }

  private PeerList listOf(Property property) {
    return (PeerList) valueOf(property);
  }

  private TopicDefinition with(Property property, Object value) {
    Map<Property, Object> changed = new EnumMap<>(stated);
    changed.put(property, value);
    return new TopicDefinition(name, changed, sites);
  }

  private TopicDefinition withList(Property property, @Nullable Set<PeerId> peers) {
    int size = peers == null ? 0 : peers.size();
    require(
        size <= Manifest.MAX_ALLOWED, property, size + " peers", "at most " + Manifest.MAX_ALLOWED);
    return with(property, PeerList.of(peers));
  }

  /** Returns a duration as keepers store it. */
  private static Duration limited(Duration duration) {
    return duration.compareTo(MAX_DURATION) > 0
        ? MAX_DURATION
        : duration.truncatedTo(ChronoUnit.MILLIS);
  }

  private void requireCount(Property property, int count) {
    require(
        count >= 0 && count <= Manifest.MAX_KEEPERS,
        property,
        count,
        "0 to " + Manifest.MAX_KEEPERS);
  }

  private void require(boolean condition, Property property, Object value, String allowed) {
    if (!condition) {
      throw new KaikuException.Misconfigured(
          property.toString(),
          "the " + property + " of topic " + name + " cannot be " + value,
          "use " + allowed);
    }
  }

  /** Returns whether another definition has the same name, and states the same properties. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof TopicDefinition that
        && name.equals(that.name)
        && stated.equals(that.stated)
        && sites.equals(that.sites);
  }

  @Override
  public int hashCode() {
    return Objects.hash(name, stated, sites);
  }

  @Override
  public String toString() {
    return "TopicDefinition("
        + name
        + ", "
        + stated
        + (sites.isEmpty() ? "" : ", sites=" + sites)
        + ")";
  }
}
