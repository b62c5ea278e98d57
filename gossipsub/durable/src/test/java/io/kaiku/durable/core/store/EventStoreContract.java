package io.kaiku.durable.core.store;

import static io.kaiku.durable.core.store.Batches.appendEvents;
import static io.kaiku.durable.core.store.Batches.batch;
import static io.kaiku.durable.core.store.Batches.event;
import static io.kaiku.durable.core.store.Batches.noise;
import static io.kaiku.durable.core.store.Batches.readAll;
import static io.kaiku.durable.core.store.Batches.scrubAll;
import static io.kaiku.durable.core.store.Batches.stream;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The behaviour that every {@link EventStore} must have. */
public abstract class EventStoreContract {
  protected static final String TOPIC = "orders";
  protected static final StreamId A = stream(TOPIC, 1);
  protected static final StreamId B = stream(TOPIC, 2);
  protected static final Bytes KEY = Bytes.utf8("key");

  @AutoClose protected EventStore store;
  protected TopicStore topic;

  /** Opens the store of this test, which is empty at first. */
  protected abstract EventStore open() throws Exception;

  /** Ends the open store without letting it sync. */
  protected abstract void crash() throws Exception;

  /** Flips a bit in the stored copy of these bytes, which have been synced. */
  protected abstract void damage(Bytes stored) throws Exception;

  @BeforeEach
  protected void openTopic() throws Exception {
    store = open();
    topic = store.topic(TOPIC);
  }

  protected void reopen() throws Exception {
    store.close();
    openTopic();
  }

  protected void crashAndReopen() throws Exception {
    crash();
    openTopic();
  }

  @Test
  void aRunOfBatchesIsStoredLikeSingleOnes() throws Exception {
    List<StoredBatch> run =
        LongStream.rangeClosed(1, 60).mapToObj(number -> event(A, number)).toList();
    for (int added = 0; added < run.size(); ) {
      added += topic.appendSome(run.subList(added, run.size()));
      assertThat(topic.held(A)).isEqualTo(Ranges.of(1, added));
    }
    topic.sync();
    crashAndReopen();
    assertThat(readAll(topic)).isEqualTo(run);
    assertThatThrownBy(() -> topic.appendSome(List.of(event(A, 61), event(A, 61))))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void aNewTopicIsEmpty() {
    assertThat(topic.streams()).isEmpty();
    assertThat(topic.held(A)).isEqualTo(Ranges.EMPTY);
    assertThat(topic.read(A, 1)).isNull();
    assertThat(topic.timeOf(A, 1)).isEqualTo(-1);
    assertThat(topic.newestTimeOf(A)).isEqualTo(-1);
    assertThat(topic.horizonToFree(1)).isEqualTo(-1);
    assertThat(topic.expiring(Long.MAX_VALUE)).isEmpty();
    assertThat(topic.bytes()).isZero();
    assertThat(topic.state()).isEmpty();
    assertThat(topic.scrub(1)).isTrue();
    assertThat(topic.takeDamaged()).isEmpty();
  }

  @Test
  void aDeletedTopicLeavesNothingToItsSuccessor() throws Exception {
    store.topic("other").put(KEY, KEY);
    appendEvents(topic, A, 1, 30);
    topic.put(KEY, KEY);
    store.sync(store.topics());
    appendEvents(topic, A, 31, 45);
    topic.flush();

    store.delete(TOPIC);

    assertThat(store.topics()).containsExactly("other");
    store.topic(TOPIC).append(event(B, 1));
    assertThatIllegalStateException().isThrownBy(() -> topic.put(KEY, KEY));
    assertThatIllegalStateException().isThrownBy(() -> topic.dropBefore(1_000));
    store.sync(store.topics());
    crashAndReopen();
    assertThat(readAll(topic)).containsExactly(event(B, 1));
    assertThat(topic.state()).isEmpty();
    assertThat(store.topic("other").state()).containsOnlyKeys(KEY);
  }

  @Test
  void deletesATopicThatIsNotOpenAndIgnoresAnAbsentOne() throws Exception {
    store.topic("other").put(KEY, KEY);
    reopen();
    store.delete("other");
    store.delete("other");
    crashAndReopen();
    assertThat(store.topics()).containsExactly(TOPIC);
  }

  @Test
  void onlyAnUpgradeChangesTheVersion() throws Exception {
    Bytes id = store.id();
    reopen();
    assertThat(store.version()).isEqualTo(1);
    store.upgrade();
    store.upgrade();
    crashAndReopen();
    assertThat(store.version()).isEqualTo(2);
    assertThat(store.id()).isEqualTo(id);
  }

  @Test
  void joinsThePartsOfABatch() throws Exception {
    var small = new StoredBatch(A, 1, 1, 1, List.of(KEY, Bytes.utf8("small")));
    var large = new StoredBatch(A, 2, 1, 1, List.of(KEY, Bytes.utf8("large".repeat(10_000))));
    topic.append(small);
    topic.append(large);
    assertThat(readAll(topic)).containsExactly(small.joined(), large.joined());
    topic.sync();
    crashAndReopen();
    assertThat(readAll(topic)).containsExactly(small.joined(), large.joined());
  }

  @Test
  void syncsTheStateAlone() throws Exception {
    topic.append(event(A, 1));
    topic.put(KEY, KEY);
    topic.syncState();
    crashAndReopen();
    assertThat(topic.state()).containsOnlyKeys(KEY);
  }

  @Test
  void syncsTheStateInTheBackground() throws Exception {
    topic.put(KEY, KEY);
    topic.startStateSync();
    while (topic.isSyncingState()) {
      Thread.onSpinWait();
    }
    crashAndReopen();
    assertThat(topic.state()).containsOnlyKeys(KEY);
  }

  @Test
  void syncsSeveralTopicsAtOnce() throws Exception {
    List<String> names = List.of("a", "b", "c");
    for (String name : names) {
      store.topic(name).append(event(stream(name, 1), 1));
      store.topic(name).flush();
      store.topic(name).append(event(stream(name, 1), 2));
      store.topic(name).put(KEY, Bytes.utf8(name));
    }
    store.topic("b").syncState();
    store.sync(List.of("a", "b", "c", "a", "absent"));
    crashAndReopen();
    assertThat(store.topics()).doesNotContain("absent");
    for (String name : names) {
      assertThat(readAll(store.topic(name))).hasSize(2);
      assertThat(store.topic(name).state()).containsExactly(entry(KEY, Bytes.utf8(name)));
    }
  }

  @Test
  void anOldBatchExpiresAlthoughNothingWasDueBeforeIt() throws Exception {
    topic.append(event(A, 100));
    reopen();
    assertThat(topic.expiring(500)).isEmpty();
    topic.append(event(B, 1));
    assertThat(topic.expiring(500)).containsExactly(entry(B, 1L));
    topic.dropBefore(500);
    assertThat(topic.streams()).containsExactly(A);
    assertThat(topic.expiring(1_001)).containsExactly(entry(A, 100L));
  }

  @Test
  void dropsEventsBetweenOthersAndNoneThatIsNotNamed() throws Exception {
    topic.limitDeletionUnit(1);
    for (long number = 1; number <= 10; number++) {
      topic.append(event(A, number));
    }
    topic.append(event(B, 3));
    topic.sync();
    long before = topic.bytes();

    for (int step = 0; step < 2; step++) {
      topic.drop(Map.of(A, Ranges.of(2, 5).union(Ranges.of(9, 20))));
    }
    topic.append(event(A, 21));
    topic.sync();
    reopen();

    assertThat(topic.held(A)).hasToString("[1-1, 6-8, 21-21]");
    assertThat(readAll(topic)).hasSize(6).contains(event(B, 3));
    assertThat(topic.bytes()).isLessThan(before);
    assertThat(topic.takeDamaged()).isEmpty();
  }

  @Test
  void damagedStateIsReportedOnceAndTheRestIsKept() throws Exception {
    topic.put(Bytes.utf8("damaged"), Batches.noise(7, 50));
    topic.put(KEY, KEY);
    reopen();
    assertThat(topic.damagedState()).isEmpty();

    damage(Batches.noise(7, 50));
    reopen();
    assertThat(topic.damagedState()).get().asString().endsWith("state");

    crashAndReopen();
    assertThat(topic.damagedState()).isEmpty();
    assertThat(topic.state()).containsOnlyKeys(KEY);
  }

  @Test
  void keepsItsIdAndTopicsThroughACrash() throws Exception {
    Bytes id = store.id();
    assertThat(store.topic("audit")).isSameAs(store.topic("audit"));
    crashAndReopen();
    assertThat(id.size()).isEqualTo(EventStore.ID_BYTES);
    assertThat(store.id()).isEqualTo(id);
    assertThat(store.topics()).containsExactly("audit", TOPIC);
  }

  @Test
  void findsABatchByAnyOfItsEventsBeforeAndAfterASync() throws Exception {
    List<StoredBatch> batches =
        List.of(batch(A, 11, 5, 70, 300), batch(B, 1, 1, 0, 0), batch(A, 1, 3, 50, 20));
    batches.forEach(topic::append);
    for (int round = 0; round < 3; round++) {
      assertThat(topic.streams()).containsExactly(A, B);
      assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 3).union(Ranges.of(11, 15)));
      assertThat(topic.newestTimeOf(A)).isEqualTo(70);
      for (StoredBatch batch : batches) {
        for (long number = batch.first(); number <= batch.last(); number++) {
          assertThat(topic.read(batch.stream(), number)).isEqualTo(batch);
          assertThat(topic.timeOf(batch.stream(), number)).isEqualTo(batch.timeMs());
        }
      }
      for (long absent : new long[] {0, 4, 10, 16}) {
        assertThat(topic.read(A, absent)).isNull();
        assertThat(topic.timeOf(A, absent)).isEqualTo(-1);
      }
      topic.sync();
      if (round == 0) {
        crashAndReopen();
      } else {
        reopen();
      }
    }
  }

  @Test
  void joinsBatchesThatArriveInAnyOrder() throws Exception {
    for (int i = 1; i <= 100; i++) {
      topic.append(event(A, i * 37 % 101));
      assertThat(topic.timeOf(A, i * 37 % 101)).isEqualTo(10L * (i * 37 % 101));
    }
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 100));
    reopen();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 100));
    assertThat(readAll(topic)).allMatch(batch -> batch.equals(event(A, batch.first())));
  }

  @Test
  void keepsSyncedWritesAndNothingPartialThroughACrash() throws Exception {
    appendEvents(topic, A, 1, 50);
    topic.put(KEY, noise(1, 2_000));
    topic.sync();
    appendEvents(topic, A, 51, 70);
    topic.put(KEY, noise(2, 2_000));
    crashAndReopen();
    assertThat(topic.held(A).runEnd(1)).isBetween(50L, 70L);
    assertThat(readAll(topic)).allMatch(batch -> batch.equals(event(A, batch.first())));
    assertThat(topic.state().get(KEY)).isIn(noise(1, 2_000), noise(2, 2_000));
  }

  @Test
  void storesTheLargestBatchKeyAndValue() throws Exception {
    StoredBatch largest =
        batch(A, 1L << 62, Integer.MAX_VALUE, Long.MAX_VALUE - 1, StoredBatch.MAX_BYTES);
    Bytes key = noise(1, TopicStore.MAX_STATE_BYTES);
    topic.append(largest);
    topic.put(key, key);
    topic.sync();
    crashAndReopen();
    assertThat(topic.read(A, largest.last())).isEqualTo(largest);
    assertThat(topic.state()).containsExactly(entry(key, key));
    assertThat(topic.bytes()).isBetween(2L << 20, 3L << 20);
  }

  @Test
  void rejectsInvalidWritesAndStaysUsable() {
    topic.append(batch(A, 5, 3, 1, 1));
    for (StoredBatch invalid :
        List.of(
            batch(A, 7, 2, 1, 1),
            batch(A, 1, 20, 1, 1),
            batch(B, 0, 1, 1, 1),
            batch(B, 1, 0, 1, 1),
            batch(B, 1, 1, -1, 1),
            batch(B, Long.MAX_VALUE - 1, 5, 1, 1),
            batch(B, 1, 1, 1, StoredBatch.MAX_BYTES + 1),
            event(stream("other", 1), 1))) {
      assertThatIllegalArgumentException().isThrownBy(() -> topic.append(invalid));
    }
    assertThatIllegalArgumentException()
        .isThrownBy(() -> topic.put(KEY, noise(1, TopicStore.MAX_STATE_BYTES + 1)));
    assertThatIllegalArgumentException().isThrownBy(() -> store.topic("x".repeat(4_097)));
    assertThatIllegalArgumentException().isThrownBy(() -> store.topic("\ud800"));
    topic.sync();
    assertThat(readAll(topic)).containsExactly(batch(A, 5, 3, 1, 1));
  }

  @Test
  void keepsTopicsWithAnyNameApart() throws Exception {
    String longest = noise(1, 2_048).hex();
    List<String> names =
        List.of("", "..", "../a/b", "Orders", TOPIC, "con", "a\0'; --", "é", "e\u0301", longest);
    for (String name : names) {
      store.topic(name).append(batch(stream(name, 1), 1, 1, names.indexOf(name), 10));
      store.topic(name).put(KEY, Bytes.utf8(name));
    }
    reopen();
    assertThat(store.topics()).isEqualTo(names.stream().sorted().toList());
    for (String name : names) {
      assertThat(readAll(store.topic(name)))
          .containsExactly(batch(stream(name, 1), 1, 1, names.indexOf(name), 10));
      assertThat(store.topic(name).state()).containsExactly(entry(KEY, Bytes.utf8(name)));
    }
  }

  @Test
  void setsReplacesAndRemovesState() throws Exception {
    Bytes removed = Bytes.utf8("removed");
    topic.put(removed, KEY);
    topic.put(Bytes.EMPTY, Bytes.EMPTY);
    for (int i = 0; i < 100; i++) {
      topic.put(KEY, noise(i, 200));
    }
    var snapshot = topic.state();
    topic.put(removed, null);
    topic.put(Bytes.utf8("never set"), null);
    assertThat(snapshot).containsKey(removed);
    topic.dropBefore(Long.MAX_VALUE);
    topic.sync();
    crashAndReopen();
    assertThat(topic.state())
        .containsExactly(entry(Bytes.EMPTY, Bytes.EMPTY), entry(KEY, noise(99, 200)));
  }

  @Test
  void dropsOnlyExpiredBatchesAndAnnouncesThem() throws Exception {
    appendEvents(topic, B, 1, 5);
    appendEvents(topic, A, 1, 200);
    long bytes = topic.bytes();
    var expiring = topic.expiring(1_500);
    topic.dropBefore(1_500);
    assertThat(expiring).containsOnlyKeys(A, B).containsEntry(B, 5L);
    long highest = expiring.getOrDefault(A, 0L);
    assertThat(highest).isBetween(100L, 149L);
    assertThat(topic.bytes()).isLessThan(bytes / 2);
    for (int round = 0; round < 2; round++) {
      assertThat(topic.streams()).containsExactly(A);
      assertThat(topic.held(A)).isEqualTo(Ranges.of(highest + 1, 200));
      assertThat(topic.read(A, highest)).isNull();
      assertThat(topic.newestTimeOf(B)).isEqualTo(-1);
      assertThat(topic.takeDamaged()).isEmpty();
      reopen();
    }
  }

  @Test
  void theNextHorizonIsTheEarliestThatFreesSpace() {
    appendEvents(topic, A, 1, 40);
    while (!topic.streams().isEmpty()) {
      long horizon = topic.horizonToFree(1);
      long bytes = topic.bytes();
      topic.dropBefore(horizon - 1);
      assertThat(topic.bytes()).isEqualTo(bytes);
      topic.dropBefore(horizon);
      assertThat(topic.bytes()).isLessThan(bytes);
    }
    assertThat(topic.bytes()).isZero();
    assertThat(topic.horizonToFree(1)).isEqualTo(-1);
    topic.append(event(A, 41));
    assertThat(readAll(topic)).containsExactly(event(A, 41));
  }

  @Test
  void oneHorizonFreesAsMuchSpaceAsIsWanted() {
    appendEvents(topic, A, 1, 40);
    long half = topic.bytes() / 2;
    long horizon = topic.horizonToFree(topic.bytes() - half);

    topic.dropBefore(horizon - 1);
    assertThat(topic.bytes()).isGreaterThan(half);
    topic.dropBefore(horizon);
    assertThat(topic.bytes()).isLessThanOrEqualTo(half);
    topic.append(event(A, 41));
    topic.dropBefore(topic.horizonToFree(Long.MAX_VALUE));
    assertThat(topic.bytes()).isZero();
  }

  @Test
  void aTrickleOfNewBatchesDoesNotKeepOldOnes() {
    for (int number = 1; number <= 10; number++) {
      topic.append(event(A, number));
      topic.dropBefore(10 * number - 15);
    }
    assertThat(topic.held(A).first(0)).isBetween(6L, 9L);
  }

  @Test
  void aReadFindsDamageAndTheBatchCanBeStoredAgain() throws Exception {
    appendEvents(topic, A, 1, 60);
    appendEvents(topic, B, 1, 3);
    topic.sync();
    damage(event(A, 7).body());
    assertThat(topic.read(A, 7)).isNull();
    assertThat(topic.takeDamaged()).containsExactly(A);
    assertThat(topic.takeDamaged()).isEmpty();
    reopen();
    assertThat(topic.held(A)).isEqualTo(Ranges.of(1, 60).minus(Ranges.of(7, 7)));
    topic.append(event(A, 7));
    topic.sync();
    crashAndReopen();
    assertThat(readAll(topic)).hasSize(63).contains(event(A, 7));
  }

  @Test
  void theScrubberFindsDamageInSteps() throws Exception {
    appendEvents(topic, A, 1, 60);
    appendEvents(topic, B, 1, 3);
    topic.sync();
    assertThat(scrubAll(topic, 1_000)).isBetween(5, 20);
    assertThat(topic.takeDamaged()).isEmpty();
    damage(event(A, 1).body());
    damage(event(B, 3).body());
    scrubAll(topic, 1_000);
    assertThat(topic.takeDamaged()).containsExactly(A, B);
    assertThat(topic.held(A)).isEqualTo(Ranges.of(2, 60));
    assertThat(topic.held(B)).isEqualTo(Ranges.of(1, 2));
  }

  @Test
  void aDamagedValueIsNotReturned() throws Exception {
    Bytes other = Bytes.utf8("other");
    topic.put(KEY, noise(1, 50));
    topic.put(other, noise(2, 50));
    topic.sync();
    damage(noise(1, 50));
    reopen();
    assertThat(topic.state()).containsExactly(entry(other, noise(2, 50)));
  }

  @Test
  void closingSyncsAndIsFinal() throws Exception {
    topic.append(event(A, 1));
    store.close();
    store.close();
    assertThatThrownBy(() -> topic.append(event(A, 2)))
        .isInstanceOf(StoreException.Failed.class)
        .hasMessageContaining("closed");
    assertThatThrownBy(() -> store.topic(TOPIC)).isInstanceOf(StoreException.Failed.class);
    crashAndReopen();
    assertThat(readAll(topic)).containsExactly(event(A, 1));
  }
}
