package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link SiteFeed} has received, but not yet imported. It decodes only a little ahead of the
 * imports, so that a burst of shipments does not hold up the messages of local publishers.
 */
final class FeedQueue {

  private static final int DECODED_BYTES = 256 << 10;

  private final String topic;
  private final String site;
  private final Consumer<OriginEnd> onDecoded;
  private final Deque<Shipment> undecoded = new ArrayDeque<>();
  private final Deque<Item> items = new ArrayDeque<>();
  private long itemBytes;

  /** The run of each publisher that can still grow. */
  private final Map<StreamId, Run> runs = new HashMap<>();

  /**
   * A record with its run, or else a need.
   *
   * @param goneMs see {@link Shipment.Need}
   */
  record Item(
      OriginEnd end, @Nullable KeptBatch record, @Nullable Run run, long goneMs, long weight) {
    boolean isGone() {
      return goneMs > 0;
    }
  }

  /**
   * Batches of one publisher, of which each vouches for the previous one. A backlog of small
   * batches thus needs few checks of signatures.
   */
  static final class Run {
    Batch last;

    /** Whether the signature of the last batch has been checked, and is valid. */
    boolean isAuthentic;

    private Run(Batch first) {
      last = first;
    }
  }

  FeedQueue(String topic, String site, Consumer<OriginEnd> onDecoded) {
    this.topic = topic;
    this.site = site;
    this.onDecoded = onDecoded;
  }

  void clear() {
    undecoded.clear();
    items.clear();
    itemBytes = 0;
    runs.clear();
  }

  /** Adds a shipment, whose items appear only with {@link #decode}. */
  void add(Shipment shipment) {
    if (shipment.weight() > 0) {
      undecoded.add(shipment);
    }
  }

  @Nullable Item head() {
    return items.peek();
  }

  boolean isAtGap() {
    return !items.isEmpty() && items.getFirst().isGone();
  }

  /** Returns the gaps that precede the next record or other need. */
  Stream<Item> leadingGaps() {
    return items.stream().takeWhile(Item::isGone);
  }

  /** Returns the number up to which the leading gaps include an origin, or 0. */
  long goneUpTo(long origin) {
    return leadingGaps()
        .filter(gap -> gap.end.origin() == origin)
        .mapToLong(gap -> gap.end.last())
        .max()
        .orElse(0);
  }

  /** Puts a gap before the head, whose record does not follow what this site has. */
  void insertGap(OriginEnd end, long goneMs) {
    items.addFirst(new Item(end, null, null, goneMs, 0));
  }

  /** Removes the head, and returns its weight. */
  long remove() {
    Item head = items.remove();
    itemBytes -= head.weight;
    if (head.run != null) {
      runs.remove(head.run.last.stream(), head.run);
    }
    return head.weight;
  }

  /** Decodes shipments until it has enough items. Returns false if a record is malformed. */
  boolean decode() {
    while (itemBytes < DECODED_BYTES && !undecoded.isEmpty()) {
      Shipment shipment = undecoded.remove();
      List<Shipment.Need> needs = shipment.needs();
      for (int at = 0, need = 0; at <= shipment.batches().size(); at++) {
        for (; need < needs.size() && needs.get(need).before() == at; need++) {
          Shipment.Need next = needs.get(need);
          append(new Item(next.end(), null, null, next.goneMs(), Shipment.ITEM_BYTES));
        }
        if (at < shipment.batches().size() && !appendRecord(shipment.batches().get(at))) {
          return false;
        }
      }
    }
    return true;
  }

  private boolean appendRecord(Bytes encoded) {
    KeptBatch record = SignedBatches.decode(topic, encoded);
    if (record == null || !record.isRecord()) {
      return false;
    }
    OriginEnd end = OriginPlace.of(record, site).endAfter(record.count());
    append(new Item(end, record, runOf(record.signed()), 0, encoded.size() + Shipment.ITEM_BYTES));
    return record.signed().largestEventBytes() <= Manifest.MAX_EVENT_BYTES;
  }

  private Run runOf(Batch batch) {
    Run run = runs.get(batch.stream());
    if (run == null || run.isAuthentic || !batch.vouchesFor(run.last)) {
      run = new Run(batch);
      runs.put(batch.stream(), run);
    }
    run.last = batch;
    return run;
  }

  private void append(Item item) {
    items.add(item);
    itemBytes += item.weight;
    onDecoded.accept(item.end);
  }
}
