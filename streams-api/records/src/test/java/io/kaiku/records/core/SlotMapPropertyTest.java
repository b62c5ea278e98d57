package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.NAME;
import static io.kaiku.records.core.RecordFixtures.START_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** The laws of the merge, on entries that often share a slot and a timestamp. */
class SlotMapPropertyTest {
  private static final int SLOTS = 4;
  private static final int TIMES = 3;
  private static final List<SignedEntry> POOL = pool();

  /** Two writers with overlapping grants sign two values each, one of them a tombstone. */
  private static List<SignedEntry> pool() {
    List<SignedEntry> pool = new ArrayList<>();
    for (int i = 0; i < 2 * SLOTS; i++) {
      var writer = RecordFixtures.identity(i % 2);
      SignedGrant grant = RecordFixtures.grant(NAME, i / 2, writer);
      for (int time = 0; time < TIMES; time++) {
        pool.add(SignedEntry.sign(writer, grant, START_MS + time, Bytes.EMPTY));
        pool.add(SignedEntry.sign(writer, grant, START_MS + time, Bytes.utf8("value")));
      }
    }
    return pool;
  }

  private static List<SignedEntry> sample(RandomGenerator random) {
    return random.ints(random.nextInt(12), 0, POOL.size()).mapToObj(POOL::get).toList();
  }

  private static SlotMap replica(List<SignedEntry> first, List<SignedEntry> second) {
    var replica = new SlotMap();
    first.forEach(replica::merge);
    second.forEach(replica::merge);
    return replica;
  }

  private static List<SignedEntry> merge(List<SignedEntry> first, List<SignedEntry> second) {
    return replica(first, second).entries();
  }

  private static List<SignedEntry> state(RandomGenerator random) {
    return merge(sample(random), List.of());
  }

  private static void forAll(Consumer<RandomGenerator> property) {
    SeedRunner.each(300, seed -> property.accept(new SplittableRandom(seed)));
  }

  @Test
  void isCommutative() {
    forAll(
        random -> {
          var a = state(random);
          var b = state(random);
          assertThat(merge(a, b)).isEqualTo(merge(b, a));
        });
  }

  @Test
  void isAssociative() {
    forAll(
        random -> {
          var a = state(random);
          var b = state(random);
          var c = state(random);
          assertThat(merge(merge(a, b), c)).isEqualTo(merge(a, merge(b, c)));
        });
  }

  @Test
  void isIdempotent() {
    forAll(
        random -> {
          var a = state(random);
          var b = state(random);
          assertThat(merge(a, a)).isEqualTo(a);
          assertThat(merge(merge(a, b), b)).isEqualTo(merge(a, b));
        });
  }

  @Test
  void keepsTheHighestTimestampAndHashOfEachSlot() {
    var order =
        Comparator.comparingLong(SignedEntry::timestampMs)
            .thenComparing(entry -> entry.version().hash().hex());
    forAll(
        random -> {
          var entries = sample(random);
          SlotMap replica = replica(entries, List.of());
          for (int slot = 0; slot < SLOTS; slot++) {
            int wanted = slot;
            var highest = entries.stream().filter(one -> one.grant().slot() == wanted).max(order);
            assertThat(replica.get(slot)).isEqualTo(highest.orElse(null));
          }
        });
  }

  @Test
  void commutesWithExpiry() {
    forAll(
        random -> {
          long nowMs = START_MS + SlotVersion.LIFETIME_MS - 1 + random.nextInt(TIMES + 1);
          SlotMap a = replica(sample(random), List.of());
          SlotMap b = replica(sample(random), List.of());
          SlotMap both = replica(a.entries(), b.entries());
          List.of(a, b, both).forEach(replica -> replica.expire(nowMs));
          assertThat(merge(a.entries(), b.entries())).isEqualTo(both.entries());
        });
  }

  @Test
  void theEntriesNewerThanTheVersionsOfAReplicaAreExactlyThoseThatItLacks() {
    forAll(
        random -> {
          SlotMap a = replica(sample(random), List.of());
          SlotMap b = replica(sample(random), List.of());
          var lacking = new ArrayList<>(merge(a.entries(), b.entries()));
          lacking.removeAll(b.entries());
          assertThat(a.newerThan(b.versions())).isEqualTo(lacking);
        });
  }
}
