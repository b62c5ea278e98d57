package io.kaiku.durable.core.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Performs random operations on a topic, and knows what it must and may hold after a crash. */
final class StoreModel {
  private static final int STREAMS = 3;
  private static final int KEYS = 3;

  final String name;
  private final SplittableRandom random;
  private final int[] next = new int[STREAMS];

  /** The batches that the topic holds now. */
  private final Set<StoredBatch> held = new LinkedHashSet<>();

  /** The batches that must survive a crash. */
  private final Set<StoredBatch> synced = new LinkedHashSet<>();

  /** The batches that may be there after a crash. */
  private final Set<StoredBatch> written = new LinkedHashSet<>();

  private final SortedMap<Bytes, Bytes> state = new TreeMap<>();

  /** For each key, all the values that it has had. */
  private final List<List<Optional<Bytes>>> history = new ArrayList<>();

  /** For each key, the index of the last value in its history that was synced. */
  private final int[] syncedValue = new int[KEYS];

  /** How many more records may turn out to be lost to damage. */
  private long damage;

  private boolean stateDamaged;

  StoreModel(String name, long seed) {
    this.name = name;
    this.random = new SplittableRandom(seed);
    for (int key = 0; key < KEYS; key++) {
      history.add(new ArrayList<>(List.of(Optional.empty())));
    }
  }

  /** Performs one operation. It throws if the store fails, and may then have had any effect. */
  void step(TopicStore topic) {
    int kind = random.nextInt(100);
    if (kind < 55) {
      append(topic);
    } else if (kind < 75) {
      put(topic);
    } else if (kind < 79) {
      topic.flush();
      topic.syncState();
      stateSynced();
    } else if (kind < 90) {
      topic.sync();
      allSynced();
    } else if (kind < 93) {
      drop(topic, random.nextInt(1 + next[0]) * 10L);
    } else {
      topic.scrub(random.nextInt(3_000));
      checkLive(topic);
    }
  }

  private void append(TopicStore topic) {
    int index = random.nextInt(STREAMS);
    // Mostly the successor; otherwise an earlier batch that was lost, or one after a gap.
    int slot = random.nextInt(4) > 0 ? next[index] : random.nextInt(next[index] + 3);
    next[index] = Math.max(next[index], slot + 1);
    List<StoredBatch> run =
        IntStream.range(slot, slot + Math.max(1, slot % 4))
            .mapToObj(
                at ->
                    Batches.batch(
                        Batches.stream(name, index), 1 + 3L * at, 3, 10L * at, at * 7_919 % 700))
            .takeWhile(batch -> !topic.held(batch.stream()).contains(batch.first()))
            .toList();
    if (run.isEmpty()) {
      return;
    }
    forgetDamaged(topic);
    List<StoredBatch> fresh = run.stream().filter(batch -> !written.contains(batch)).toList();
    written.addAll(fresh);
    int added;
    try {
      added = topic.appendSome(run);
    } catch (StoreException.Full full) {
      added = 0;
    }
    held.addAll(run.subList(0, added));
    next[index] = Math.max(next[index], slot + added);
    for (StoredBatch batch : run.subList(added, run.size())) {
      assertThat(topic.held(batch.stream()).contains(batch.first())).isFalse();
      if (fresh.contains(batch)) {
        written.remove(batch);
      }
    }
  }

  private void put(TopicStore topic) {
    int key = random.nextInt(KEYS);
    Bytes value =
        random.nextInt(5) == 0 ? null : Batches.noise(random.nextLong(), random.nextInt(300));
    history.get(key).add(Optional.ofNullable(value));
    try {
      topic.put(key(key), value);
      state.compute(key(key), (ignored, old) -> value);
    } catch (StoreException.Full full) {
      history.get(key).removeLast();
    }
    assertThat(topic.state()).isEqualTo(state);
  }

  private void drop(TopicStore topic, long horizonMs) {
    SortedMap<StreamId, Long> expiring = topic.expiring(horizonMs);
    Predicate<StoredBatch> expires =
        batch ->
            batch.timeMs() < horizonMs && batch.last() <= expiring.getOrDefault(batch.stream(), 0L);
    synced.removeIf(expires);
    topic.dropBefore(horizonMs);
    held.removeIf(expires.and(batch -> !topic.held(batch.stream()).contains(batch.first())));
    forgetDamaged(topic);
  }

  /** Records that all writes so far have become durable. */
  void allSynced() {
    synced.addAll(held);
    stateSynced();
  }

  private void stateSynced() {
    for (int key = 0; key < KEYS; key++) {
      syncedValue[key] = history.get(key).size() - 1;
    }
  }

  /** Records damage to a file of this topic's batches that may cost this many of them. */
  void batchesDamaged(long records) {
    damage += records;
  }

  /** Records damage to this topic's state log. */
  void stateDamaged() {
    stateDamaged = true;
  }

  /** Reads all batches, which must be those that were appended, but for damage. */
  void checkLive(TopicStore topic) {
    Set<StoredBatch> found = readIntact(topic);
    forgetDamaged(topic);
    assertThat(found).isEqualTo(held);
  }

  private void forgetDamaged(TopicStore topic) {
    List<StreamId> reported = topic.takeDamaged();
    for (StoredBatch batch : List.copyOf(held)) {
      if (!topic.held(batch.stream()).contains(batch.first())) {
        assertThat(reported).as("streams with damage").contains(batch.stream());
        assertThat(--damage).as("damage that explains the loss of %s", batch).isNotNegative();
        held.remove(batch);
        synced.remove(batch);
      }
    }
  }

  /** Checks a topic that has just been opened. What it reports counts as synced from now on. */
  void checkRecovered(TopicStore topic) {
    Set<StoredBatch> found = readIntact(topic);
    assertThat(written.containsAll(found)).as("all batches were written").isTrue();
    synced.removeAll(found);
    damage -= synced.size();
    assertThat(damage).as("damage that explains the loss of %s", synced).isNotNegative();
    synced.clear();
    held.clear();
    held.addAll(found);

    state.clear();
    state.putAll(topic.state());
    for (int key = 0; key < KEYS; key++) {
      List<Optional<Bytes>> values = history.get(key);
      Optional<Bytes> value = Optional.ofNullable(state.get(key(key)));
      assertThat(values.lastIndexOf(value))
          .as("the version of key %d", key)
          .isGreaterThanOrEqualTo(stateDamaged ? 0 : syncedValue[key]);
      values.add(value);
    }
    stateDamaged = false;
    allSynced();
  }

  private static Set<StoredBatch> readIntact(TopicStore topic) {
    Set<StoredBatch> found = new LinkedHashSet<>();
    for (StreamId stream : topic.streams()) {
      Ranges read = Ranges.EMPTY;
      for (long first = 1; first <= topic.held(stream).highest(); first += 3) {
        StoredBatch batch = topic.read(stream, first + 1);
        if (batch != null) {
          found.add(batch);
          read = read.union(Ranges.of(batch.first(), batch.last()));
        }
      }
      assertThat(topic.held(stream)).isEqualTo(read);
    }
    return found;
  }

  private static Bytes key(int index) {
    return Bytes.utf8("key" + index);
  }
}
