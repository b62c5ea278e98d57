package io.kaiku.records;

import io.kaiku.records.core.RecordEvent;
import java.math.BigInteger;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The result of a read: the newest entry of each slot, merged from all servers that responded.
 * Immutable. For a fold other than {@link #sum} and {@link #union}, stream the {@link #entries}.
 */
public final class SharedRecord {
  private final RecordId id;
  private final List<RecordEntry> entries;
  private final int responses;
  private final int servers;

  SharedRecord(RecordId id, RecordEvent.ReadDone read) {
    this.id = id;
    this.entries =
        read.entries().stream()
            .filter(entry -> !entry.isTombstone())
            .map(RecordEntry::new)
            .toList();
    this.responses = read.responses();
    this.servers = read.servers();
  }

  /** Returns the owner and the name. */
  public RecordId id() {
    return id;
  }

  /** Returns the entries in the order of their slots, without deleted and expired ones. */
  public List<RecordEntry> entries() {
    return entries;
  }

  /** Returns the entry of a slot, if it has one. */
  public Optional<RecordEntry> get(int slot) {
    return entries.stream().filter(entry -> entry.slot() == slot).findFirst();
  }

  /**
   * Returns the record as a counter: the sum of the values that are decimal 64-bit integers,
   * clamped to the range of a {@code long}. Other values are ignored.
   *
   * @see RecordWriter#add
   */
  public long sum() {
    return entries.stream()
        .map(entry -> BigInteger.valueOf(SlotValues.number(entry.value()).orElse(0)))
        .reduce(BigInteger.ZERO, BigInteger::add)
        .min(BigInteger.valueOf(Long.MAX_VALUE))
        .max(BigInteger.valueOf(Long.MIN_VALUE))
        .longValue();
  }

  /**
   * Returns the record as a set: the lines of all values, without empty ones.
   *
   * @see RecordWriter#include
   */
  public SortedSet<String> union() {
    SortedSet<String> union = new TreeSet<>();
    entries.forEach(entry -> union.addAll(SlotValues.elements(entry.value())));
    return Collections.unmodifiableSortedSet(union);
  }

  /**
   * Returns the number of servers whose replicas were merged, which is at least one. If it is no
   * majority of the {@link #servers}, an acknowledged write may be missing.
   */
  public int responses() {
    return responses;
  }

  /** Returns the number of closest DHT servers, without those that do not store records. */
  public int servers() {
    return servers;
  }

  @Override
  public String toString() {
    return id
        + ": "
        + entries.size()
        + " entries from "
        + responses
        + " of "
        + servers
        + " servers";
  }
}
