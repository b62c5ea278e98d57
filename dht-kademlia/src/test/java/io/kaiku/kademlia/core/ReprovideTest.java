package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the reprovide schedule of a peer with many keys. */
class ReprovideTest {
  private static final int KEYS = 10_000;
  private static final long HOUR_MS = 3_600_000;

  private final Outbox<KademliaMessage, Kademlia.Timer, Kademlia.Event> out = new Outbox<>();

  /** The time of each key's last announcement. */
  private final Map<Bytes, Long> announcedMs = new HashMap<>();

  private int lookups;
  private int messages;

  /** Runs the machine, responds to its probes and records the lookups that announce keys. */
  private void handle(
      Kademlia kademlia, In<Kademlia.Command, KademliaMessage, Kademlia.Timer> in, long nowMs) {
    kademlia.handle(in, nowMs, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Ask<KademliaMessage, Kademlia.Timer, Kademlia.Event> ask) {
            kademlia.handle(new In.Answered<>(ask.exchange(), KademliaMessage.NONE), nowMs, out);
          } else if (effect
                  instanceof
                  Out.Emit<KademliaMessage, Kademlia.Timer, Kademlia.Event>(
                      Kademlia.Event.StartLookup start)
              && !start.goal().followUps().isEmpty()) {
            lookups++;
            messages += start.goal().followUps().size();
            start.goal().followUps().forEach(message -> announcedMs.put(message.key(), nowMs));
          }
        });
  }

  @Test
  void reprovidesInASmallNetwork() {
    assertReprovidesAllKeysEvenly(50, 0.01);
  }

  @Test
  @Tag("long")
  void reprovidesInALargeNetwork() {
    assertReprovidesAllKeysEvenly(5_000, 0.06);
  }

  private void assertReprovidesAllKeysEvenly(int peers, double maxLookupsPerKey) {
    var kademlia =
        new Kademlia(
            SimPeer.numbered(0),
            20,
            1,
            new ValidatorRegistry(Map.of(), List.of()),
            peer -> false,
            IntStream.range(1, peers)
                .mapToObj(number -> new Contact(SimPeer.numbered(number), List.of()))
                .toList(),
            new SplittableRandom(1));
    for (int number = 0; number < KEYS; number++) {
      var key = Bytes.utf8("key " + number);
      handle(kademlia, new In.Do<>(new Kademlia.Command.Provide(Kademlia.BACKGROUND, key)), 0);
    }
    assertThat(lookups).isEqualTo(KEYS);

    lookups = 0;
    messages = 0;
    int peak = 0;
    long nowMs = 0;
    while (nowMs < 3 * Kademlia.REPROVIDE_INTERVAL_MS) {
      nowMs += Kademlia.PROBE_INTERVAL_MS;
      int before = lookups;
      handle(kademlia, new In.Fired<>(Kademlia.Timer.PROBE), nowMs);
      peak = Math.max(peak, lookups - before);
      if (nowMs % HOUR_MS == 0) {
        long oldestMs = nowMs - Kademlia.REPROVIDE_INTERVAL_MS * 3 / 2 - HOUR_MS;
        assertThat(announcedMs.values()).allMatch(atMs -> atMs >= oldestMs);
      }
    }
    assertThat(peak).as("lookups in a minute").isLessThan(5);
    assertThat((double) lookups / 3 / KEYS)
        .as("lookups per key and interval")
        .isLessThan(maxLookupsPerKey);
    assertThat((double) messages / 3 / KEYS)
        .as("announcements per key and interval")
        .isBetween(0.9, 1.8);
  }
}
