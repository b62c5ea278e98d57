package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.keeper.OriginIndex;
import io.kaiku.durable.core.order.OriginTable;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Sends the log of a replicated topic to the leaders of the other sites. Any member can do so.
 *
 * <p>A session follows the log in its order. It sends the records of this site and of the origins
 * that it is asked to forward. For the others that the importer may lack, it sends only their ends,
 * as needs before the next record. The importer thus has everything that preceded a record here
 * before it takes that record, which is the causal order between the sites.
 */
final class Exporter {
  /** A session ends after this long without a pull. */
  static final long SESSION_MS = 20_000;

  private static final int MAX_SESSIONS = 4 * TopicSite.MAX_SITES;

  /**
   * A shipment starts no further record beyond this, so that several fit into a limited relay
   * circuit.
   */
  private static final int SHIPMENT_BYTES = 32 << 10;

  /** The most that one step reads for a session. */
  private static final int STEP_BYTES = 1 << 20;

  private final SiteHost context;
  private final TopicTables tables;
  private final String topic;
  private final SequencedMap<PeerId, Session> sessions = new LinkedHashMap<>();

  /** Changes whenever a pull in a session would get news. */
  record Stamp(
      long session,
      long parts,
      long offset,
      long digest,
      long version,
      @Nullable Leadership leader,
      @Nullable Refusal obstacle) {}

  private static final class Session {
    final long id;

    /** What the importer has, or will have when it has taken all that was sent. */
    final OriginVector known;

    /** The records that were passed over since the last that was sent. */
    final OriginVector passed = new OriginVector();

    final List<Bytes> batches = new ArrayList<>();
    final List<Shipment.Need> needs = new ArrayList<>();

    /** The indexes of each publisher's batches. */
    final Map<StreamId, List<Integer>> byPublisher = new LinkedHashMap<>();

    boolean readsOrder;

    Set<Long> forwarded = Collections.emptySet();
    OriginIndex.Place place;

    /** Whether records that are gone precede the place, so that it is not known what they were. */
    boolean followsGap;

    long number;
    long sent;
    long limit;
    long pulledMs;

    Session(long id, OriginVector known, OriginIndex.Place place) {
      this.id = id;
      this.known = known;
      this.place = place;
    }

    /**
     * Removes the next shipment. A link compresses only adjacent batches of one publisher together,
     * so they are sent next to each other.
     */
    Shipment takeShipment() {
      List<Integer> order = new ArrayList<>();
      if (readsOrder && byPublisher.size() > 1 && byPublisher.size() < batches.size()) {
        byPublisher.values().forEach(order::addAll);
      }
      var shipment = new Shipment(List.copyOf(batches), List.copyOf(needs), order);
      batches.clear();
      needs.clear();
      byPublisher.clear();
      return shipment;
    }

    void add(KeptBatch record, OriginEnd end) {
      requirePassed();
      byPublisher
          .computeIfAbsent(record.signed().stream(), same -> new ArrayList<>())
          .add(batches.size());
      batches.add(record.encoded());
      known.raise(end);
      sent += record.size() + Shipment.ITEM_BYTES;
    }

    /** Tells the importer of events that this site lacks, unless it has them or will need them. */
    void addGap(OriginEnd end, long goneMs) {
      if (!known.has(end) && !passed.has(end)) {
        requirePassed();
        require(end, goneMs);
      }
    }

    private void requirePassed() {
      passed.ends().stream().filter(end -> !known.has(end)).forEach(end -> require(end, 0));
      passed.clear();
    }

    private void require(OriginEnd end, long goneMs) {
      needs.add(new Shipment.Need(batches.size(), end, goneMs));
      known.raise(end);
      sent += Shipment.ITEM_BYTES;
    }
  }

  Exporter(SiteHost context, TopicTables tables) {
    this.context = context;
    this.tables = tables;
    this.topic = tables.entry().name();
  }

  boolean uses(@Nullable TopicTables current) {
    return tables == current;
  }

  /** Ends all sessions. */
  void close() {
    sessions.clear();
  }

  /** Answers a pull that is permitted, and returns whether it belongs to a session. */
  boolean onPull(PeerId from, Pull pull, ParkedSessions parked) {
    Session session = sessions.remove(from);
    if (session == null || session.id != pull.request()) {
      if (pull.continues()) {
        refuse(context, from, topic, pull, Refusal.BUSY);
        return false;
      }
      OriginIndex index = context.topics().indexOf(topic, tables);
      session = new Session(pull.request(), pull.held().copy(), index.skip(pull.held()::has));
    }
    sessions.put(from, session);
    if (sessions.size() > MAX_SESSIONS) {
      sessions.pollFirstEntry();
    }
    session.known.raiseTo(pull.held(), tables.origins().held());
    session.forwarded = new HashSet<>(pull.forwarded());
    session.readsOrder = pull.readsOrder();
    session.limit = Math.max(session.limit, pull.limit());
    session.pulledMs = context.nowMs();
    Leadership leader = context.leader();
    Importer importer = context.sites.importers.get(topic);
    send(
        from,
        session,
        new Shipment.Inventory(
            tables.origins().held().copy(),
            leader == null ? null : leader.peer(),
            tables.entry().definitionDigest(),
            session.number == 0 ? context.topics().formerPublishersOf(topic) : List.of(),
            importer == null ? null : importer.obstacle(),
            importer != null && importer.isPaused(),
            pull.parks() ? parked.epochOf(from) : 0));
    if (pull.parks()) {
      parked.park(from, topic, this, stampOf(session));
    }
    return true;
  }

  /** Keeps the session of an importer open as a pull would. Returns null if it has none. */
  @Nullable Stamp renew(PeerId importer) {
    Session session = sessions.get(importer);
    if (session == null) {
      return null;
    }
    session.pulledMs = context.nowMs();
    return stampOf(session);
  }

  private Stamp stampOf(Session session) {
    Importer importer = context.sites.importers.get(topic);
    return new Stamp(
        session.id,
        session.number,
        tables.lastOffset(0),
        tables.origins().digest(),
        tables.entry().version(),
        context.leader(),
        importer == null ? null : importer.obstacle());
  }

  static void refuse(SiteHost context, PeerId to, String topic, Pull pull, Refusal refusal) {
    context.send(to, topic, new Supply(pull.request(), 0, Shipment.EMPTY, null, refusal));
  }

  /** Sends the new records. Returns whether it has more to send at once. */
  boolean advance() {
    sessions
        .entrySet()
        .removeIf(
            session ->
                context.nowMs() - session.getValue().pulledMs > SESSION_MS
                    || context.topics().refusalOfSiteKeeper(topic, session.getKey()) != null);
    if (sessions.isEmpty()) {
      return false;
    }
    OriginIndex index = context.topics().indexOf(topic, tables);
    boolean hasMore = false;
    for (Map.Entry<PeerId, Session> session : sessions.entrySet()) {
      hasMore |= advance(session.getKey(), session.getValue(), index);
    }
    return hasMore;
  }

  private boolean advance(PeerId to, Session session, OriginIndex index) {
    if (tables.origins().held().ends().stream().allMatch(session.known::has)) {
      // It need not read the records that this site has just imported from the session's.
      session.place = index.end();
      session.followsGap = false;
      return false;
    }
    long read = 0;
    long shipped = session.sent;
    while (session.sent < session.limit && read < STEP_BYTES) {
      long bytes = takeNext(session, index);
      if (bytes == 0) {
        break;
      }
      read += bytes;
      if (session.sent - shipped >= SHIPMENT_BYTES) {
        shipped = session.sent;
        send(to, session, null);
      }
    }
    if (session.sent > shipped) {
      send(to, session, null);
    }
    return read >= STEP_BYTES;
  }

  /** Moves a session by one record. Returns what that has cost, or 0 if it must wait. */
  private long takeNext(Session session, OriginIndex index) {
    OriginIndex.Found found = index.find(session.place);
    if (found instanceof OriginIndex.Gone(OriginIndex.Place next)) {
      session.place = next;
      session.followsGap = true;
      return Shipment.ITEM_BYTES;
    }
    OriginTable origins = tables.origins();
    if (!(found instanceof OriginIndex.Held held)) {
      if (found == OriginIndex.Missing.END) {
        session.followsGap = false;
        for (OriginEnd end : origins.held().ends()) {
          session.addGap(
              end,
              origins.hasUnrecordedLoss(end.origin())
                  ? context.clockMs()
                  : index.goneMsBefore(session.place));
        }
      }
      return 0;
    }
    if (session.followsGap) {
      Collection<OriginEnd> gone = index.endsBefore(session.place);
      if (gone == null) {
        return 0;
      }
      gone.forEach(end -> session.addGap(end, index.goneMsBefore(session.place)));
      session.followsGap = false;
    }
    KeptBatch record = held.record();
    for (Lineage.Gap gap : OriginIndex.gapsOf(record)) {
      session.addGap(gap.end(), gap.missed() > 0 ? record.timeMs() : index.horizonMs());
    }
    OriginEnd end = held.end();
    if (!session.known.has(end)) {
      // The other site cannot request an origin that the tables have forgotten, because no
      // inventory lists it.
      if (end.site().equals(tables.entry().site().name())
          || session.forwarded.contains(end.origin())
          || origins.held().endOf(end.origin()) == null) {
        session.add(record, end);
      } else {
        session.passed.raise(end);
      }
    }
    session.place = held.next();
    return (long) record.size() + Shipment.ITEM_BYTES;
  }

  private void send(PeerId to, Session session, Shipment.@Nullable Inventory inventory) {
    Shipment shipment = session.takeShipment();
    context.send(to, topic, new Supply(session.id, session.number++, shipment, inventory, null));
  }
}
