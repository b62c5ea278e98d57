package io.kaiku.queue.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** A status survives the wire, and a mutated one is either rejected or harmless. */
class QueueGroupStatusFuzzTest {
  private static final int ROUNDS = 5_000;

  private final SplittableRandom random = new SplittableRandom(1);

  private interface Decoder {
    void decode(Bytes encoded) throws MalformedException;
  }

  private void fuzz(Bytes valid, Decoder decoder) {
    int rejected = 0;
    for (int round = 0; round < ROUNDS; round++) {
      byte[] changed = valid.toArray();
      changed[random.nextInt(changed.length)] ^= (byte) random.nextInt(1, 256);
      try {
        decoder.decode(
            Bytes.wrap(
                changed,
                0,
                random.nextInt(8) == 0 ? random.nextInt(changed.length) : changed.length));
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(ROUNDS / 50, ROUNDS - ROUNDS / 50);
  }

  @Test
  void noGroupStatusBreaksAMember() throws MalformedException {
    QueueGroupSimulation group = new QueueGroupSimulation(1);
    QueueGroupMember<QueueGroupSimulation.Event> sender = group.join().member;
    group.join();
    QueueGroupStatus sent = group.run(2_000).nodes.getFirst().member.status(SimPeer.numbered(1), 0);
    var full =
        new QueueGroupStatus(
            sent.member(),
            sent.startedMs(),
            sent.counter(),
            sent.leaving(),
            sent.streams(),
            sent.claims(),
            QueueGroupFilter.of(List.of("a", "b"), "Paid"),
            -1,
            List.of(new QueueGroupStatus.EventId(Bytes.utf8("p0"), 1)),
            List.of(new QueueGroupStatus.Ahead(3, 0, 900, List.of(700L, 800L))),
            true);
    Bytes valid = full.encode();
    assertThat(QueueGroupStatus.decode(valid)).isEqualTo(full);
    assertThat(sender.buckets()).isEqualTo(32);

    fuzz(
        valid,
        encoded -> {
          var member = new QueueGroupMember<String>(1, group.options(), Set::of, 0);
          var unused = member.add(Bytes.utf8("p0"), 1, "k", "", "event", 1, 0);
          member.handle(
              new In.Asked<>(SimPeer.numbered(1), 1, QueueGroupStatus.decode(encoded)),
              0,
              new Outbox<>());
          member.handle(new In.Fired<>(new QueueGroupMember.Tick()), 100, new Outbox<>());
          assertThat(
                  member.status(SimPeer.numbered(1), 100).claims().stream()
                      .mapToInt(claim -> Long.bitCount(claim.buckets()))
                      .sum())
              .isLessThanOrEqualTo(Buckets.COUNT);
        });
  }
}
