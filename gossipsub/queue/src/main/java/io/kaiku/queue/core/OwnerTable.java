package io.kaiku.queue.core;

import java.util.List;
import java.util.stream.Stream;

/** The owner of each bucket of a queue group, as far as the local member knows. Not thread-safe. */
final class OwnerTable {
  private final LocalMember self;
  private final List<Ownership> entries =
      Stream.generate(Ownership::new).limit(Buckets.COUNT).toList();
  private long owned;

  /** The owner of one bucket; it has none in term 0. */
  static final class Ownership {
    long term;
    long owner;
    long sinceMs;

    /** Whether this member was the previous owner. */
    boolean succeededThis;

    /** Whether events of other streams have overtaken a placeholder in this term. */
    boolean overtaken;

    /**
     * The latest subject that this member accepts and another rejects. Until {@code
     * disputedUntilMs}, members that reject it are not assigned the bucket.
     */
    String disputedSubject = "";

    long disputedUntilMs;
  }

  OwnerTable(LocalMember self) {
    this.self = self;
  }

  Ownership get(int bucket) {
    return entries.get(bucket);
  }

  /** Returns the buckets of the local member. */
  long owned() {
    return owned;
  }

  boolean owns(int bucket) {
    return Buckets.contains(owned, bucket);
  }

  /** Returns whether each bucket has an owner. */
  boolean isComplete() {
    return entries.stream().allMatch(entry -> entry.term > 0);
  }

  List<Long> owners() {
    return entries.stream().map(entry -> entry.owner).distinct().toList();
  }

  void setOwner(int bucket, long term, long owner) {
    Ownership entry = get(bucket);
    entry.succeededThis = owns(bucket) && owner != self.id;
    entry.term = term;
    entry.owner = owner;
    entry.sinceMs = self.clockMs;
    entry.overtaken = false;
    owned = owner == self.id ? owned | 1L << bucket : owned & ~(1L << bucket);
  }

  /** Starts the next term of a bucket. */
  void passTo(int bucket, long owner) {
    setOwner(bucket, get(bucket).term + 1, owner);
    self.announce();
  }
}
