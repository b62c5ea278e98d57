package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.LongPredicate;

/**
 * What a site has of each origin of a replicated topic, so that it imports each batch once and in
 * order. Apart from the confirmations of the other sites, it follows from the topic's records.
 */
public final class OriginTable {
  /**
   * An origin is forgotten after this many times the retention without a change. Events that are
   * older can no longer be imported.
   */
  private static final int RETENTIONS = 3;

  private OriginVector held = new OriginVector();
  private final Map<Long, Row> rows = new HashMap<>();

  /** The gaps that no record has yet. Nothing depends on them, so a crash may lose them. */
  private final Map<Long, Lineage.Gap> gaps = new TreeMap<>();

  private final Map<String, OriginVector> confirmed = new TreeMap<>();
  private long digest;

  /** When an origin last changed, and the fingerprint of its last batch, or 0 after a gap. */
  private record Row(long ageMs, long fingerprint) {}

  /** Returns what the site has. The caller must not change it. */
  public OriginVector held() {
    return held;
  }

  /** Returns what another site has last confirmed of this site's origins. */
  public OriginVector confirmedBy(String site) {
    return confirmed.getOrDefault(site, new OriginVector());
  }

  /**
   * Returns a hash of the sequence of all imports and gaps. Each such command names the digest that
   * must precede it, so none is applied after the log has lost one that it may depend on.
   */
  public long digest() {
    return digest;
  }

  /** Returns the digest after an import or a gap. */
  public static long digestAfter(long digest, OriginEnd end) {
    long mixed = ((digest ^ end.origin()) + end.last()) * 0x9e3779b97f4a7c15L;
    return Long.rotateLeft(mixed, 29) + 1;
  }

  /** Returns whether the latest events of an origin are missed, and no record says so yet. */
  public boolean hasUnrecordedLoss(long origin) {
    Lineage.Gap gap = gaps.get(origin);
    return gap != null && gap.missed() > 0;
  }

  /**
   * Returns the lowest stamp with which an origin's next event gets a higher version than all
   * others. The confirmations can have stamps of this site that it has lost with its store.
   */
  long stampAboveOthers(long origin) {
    long highestMs = held.stampBesides(origin);
    for (OriginVector vector : confirmed.values()) {
      highestMs = Math.max(highestMs, vector.stampBesides(origin));
    }
    return Math.min(highestMs + 1, Batch.MAX_NUMBER);
  }

  /**
   * Returns the place of the next batch that a publisher adds to an origin.
   *
   * @param stampMs the lowest stamp that it may get
   */
  OriginPlace nextPlace(long origin, String site, long timeMs, long stampMs) {
    OriginEnd end = held.endOf(origin);
    return end == null
        ? new OriginPlace(origin, site, 1, timeMs, Math.max(stampMs, held.stampOf(site) + 1), 0)
        : new OriginPlace(
            origin,
            site,
            end.last() + 1,
            timeMs,
            Math.max(stampMs, end.stampMs()),
            fingerprintOf(origin));
  }

  private long fingerprintOf(long origin) {
    Row row = rows.get(origin);
    return row == null ? 0 : row.fingerprint;
  }

  /** Advances the digest, unless a command is out of turn or adds nothing. */
  boolean takeTurn(long after, long first, OriginEnd end) {
    if (after != digest || held.has(end) || first > held.lastOf(end.origin()) + 1) {
      return false;
    }
    digest = digestAfter(digest, end);
    return true;
  }

  /** Returns whether a batch follows other events than those that the site has of its origin. */
  boolean isForked(OriginPlace place) {
    long fingerprint = fingerprintOf(place.origin());
    return fingerprint != 0
        && (place.first() != held.lastOf(place.origin()) + 1
            || (place.previous() != 0 && place.previous() != fingerprint));
  }

  /** Gives up the events up to an end, and returns how many of them count as missed. */
  long skip(OriginEnd end, boolean isLoss, long ageMs) {
    long first = held.lastOf(end.origin()) + 1;
    long missed = isLoss || fingerprintOf(end.origin()) != 0 ? end.last() - first + 1 : 0;
    gaps.merge(
        end.origin(),
        new Lineage.Gap(end, first, missed),
        (earlier, later) -> new Lineage.Gap(end, earlier.first(), earlier.missed() + missed));
    raise(end, 0, ageMs);
    return missed;
  }

  /** Passes over the events up to some ends, unless the site has any event or gap yet. */
  void skipAll(OriginVector ends, long ageMs) {
    if (held.ends().isEmpty()) {
      for (OriginEnd end : ends.ends()) {
        digest = digestAfter(digest, end);
        skip(end, false, ageMs);
      }
    }
  }

  /** Returns the lineage of the next record, which has this many events after a local number. */
  Lineage lineageOf(OriginPlace place, String home, long after, int count) {
    List<OriginEnd> index = List.of();
    if (Lineage.isIndexed(after + 1, after + count)) {
      OriginVector next = held.copy();
      next.raise(place.endAfter(count));
      index = List.copyOf(next.ends());
    }
    return new Lineage(place, home, List.copyOf(gaps.values()), index);
  }

  /** Takes a new record, or one that is read again after a start. */
  void add(KeptBatch record, String home) {
    long ageMs = record.header().ageMs();
    Lineage lineage = record.lineage();
    if (lineage != null) {
      gaps.clear();
      lineage.gaps().forEach(gap -> raise(gap.end(), 0, ageMs));
    }
    raise(
        OriginPlace.of(record, home).endAfter(record.count()),
        ProducerTable.fingerprintOf(record.signed()),
        ageMs);
    if (lineage != null) {
      lineage.index().forEach(end -> raise(end, 0, ageMs));
    }
  }

  /** Takes a stream that was written before the topic became replicated. */
  void adopt(StreamEnd end, String home) {
    raise(end.asOrigin(home), 0, end.ageMs());
  }

  private void raise(OriginEnd end, long fingerprint, long ageMs) {
    if (end.last() > held.lastOf(end.origin())) {
      if (rows.size() >= OriginVector.MAX_ORIGINS && !rows.containsKey(end.origin())) {
        forgetOldest();
      }
      held.raise(end);
      rows.put(end.origin(), new Row(ageMs, fingerprint));
    }
  }

  private void forgetOldest() {
    forget(
        Collections.min(
            held.ends(), Comparator.comparing(this::isLatest).thenComparingLong(this::ageOf)));
  }

  private boolean isLatest(OriginEnd end) {
    return end.stampMs() == held.stampOf(end.site());
  }

  private long ageOf(OriginEnd end) {
    return Objects.requireNonNull(rows.get(end.origin())).ageMs;
  }

  private void forget(OriginEnd end) {
    held.forget(end);
    rows.remove(end.origin());
    gaps.remove(end.origin());
  }

  void confirm(String site, OriginVector vector) {
    confirmed.put(site, vector);
  }

  void retainSites(TopicSite site) {
    confirmed.keySet().retainAll(site.all());
  }

  /**
   * Forgets the old origins that cannot continue. That leaves the latest of each site.
   *
   * @param open the origin of the open local stream, if there is one
   */
  void expire(long ageMs, long maxAgeMs, TopicSite site, LongPredicate open) {
    held.ends().stream()
        .filter(end -> ageMs - ageOf(end) > RETENTIONS * maxAgeMs && !open.test(end.origin()))
        .filter(end -> !(isLatest(end) && site.all().contains(end.site())))
        .toList()
        .forEach(this::forget);
  }

  LogWire.Origins toWire() {
    var wire = LogWire.Origins.newBuilder().setHeld(held.toWire()).setDigest(digest);
    for (OriginEnd end : held.ends()) {
      wire.addAgesMs(ageOf(end)).addFingerprints(fingerprintOf(end.origin()));
    }
    gaps.values().forEach(gap -> wire.addGaps(gap.toWire()));
    confirmed.forEach(
        (site, vector) ->
            wire.addConfirmed(LogWire.Confirm.newBuilder().setSite(site).setHeld(vector.toWire())));
    return wire.build();
  }

  void restore(LogWire.Origins wire) throws MalformedException {
    held = OriginVector.fromWire(wire.getHeld());
    digest = wire.getDigest();
    if (wire.getAgesMsCount() != held.ends().size()
        || wire.getFingerprintsCount() != held.ends().size()) {
      throw new MalformedException("an origin has no age or no fingerprint");
    }
    for (OriginEnd end : held.ends()) {
      rows.put(
          end.origin(), new Row(wire.getAgesMs(rows.size()), wire.getFingerprints(rows.size())));
    }
    ValueDecoder.each(wire.getGapsList(), Lineage.Gap::fromWire)
        .forEach(gap -> gaps.put(gap.end().origin(), gap));
    for (LogWire.Confirm confirm : wire.getConfirmedList()) {
      confirmed.put(confirm.getSite(), OriginVector.fromWire(confirm.getHeld()));
    }
  }
}
