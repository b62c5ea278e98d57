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

/** What a peer that provides much says again, and when. */
class ReprovideTest {
  private static final int KEYS = 10_000;
  private static final long HOUR_MS = 3_600_000;

  private final Outbox<Message, Kademlia.Timer, Kademlia.Event> out = new Outbox<>();

  /** When each key was said last. */
  private final Map<Bytes, Long> said = new HashMap<>();

  private int lookups;
  private int messages;

  /** Answers every probe, and notes the lookups that tell something. */
  private void tell(
      Kademlia kademlia, In<Kademlia.Command, Message, Kademlia.Timer> in, long nowMs) {
    kademlia.handle(in, nowMs, out);
    out.drain(
        effect -> {
          if (effect instanceof Out.Ask<Message, Kademlia.Timer, Kademlia.Event> ask) {
            kademlia.handle(new In.Answered<>(ask.exchange(), Message.NONE), nowMs, out);
          } else if (effect
                  instanceof
                  Out.Emit<Message, Kademlia.Timer, Kademlia.Event>(
                      Kademlia.Event.StartLookup begin)
              && !begin.goal().then().isEmpty()) {
            lookups++;
            messages += begin.goal().then().size();
            begin.goal().then().forEach(message -> said.put(message.key(), nowMs));
          }
        });
  }

  @Test
  void reprovidesInASmallNetwork() {
    saysEverythingAgainWithinADayWithFewLookupsAndNeverManyAtOnce(50, 0.01);
  }

  @Test
  @Tag("long")
  void reprovidesInALargeNetwork() {
    saysEverythingAgainWithinADayWithFewLookupsAndNeverManyAtOnce(5_000, 0.06);
  }

  private void saysEverythingAgainWithinADayWithFewLookupsAndNeverManyAtOnce(
      int peers, double aKey) {
    var kademlia =
        new Kademlia(
            SimPeer.numbered(0),
            20,
            1,
            new Validators(Map.of(), List.of()),
            peer -> false,
            IntStream.range(1, peers)
                .mapToObj(number -> new Contact(SimPeer.numbered(number), List.of()))
                .toList(),
            new SplittableRandom(1));
    for (int number = 0; number < KEYS; number++) {
      var key = Bytes.utf8("key " + number);
      tell(kademlia, new In.Do<>(new Kademlia.Command.Provide(key, event -> true)), 0);
    }
    assertThat(lookups).isEqualTo(KEYS);

    lookups = 0;
    messages = 0;
    int most = 0;
    long nowMs = 0;
    while (nowMs < 3 * Kademlia.REPROVIDE_MS) {
      nowMs += Kademlia.PROBE_MS;
      int before = lookups;
      tell(kademlia, new In.Fired<>(Kademlia.Timer.PROBE), nowMs);
      most = Math.max(most, lookups - before);
      if (nowMs % HOUR_MS == 0) {
        long oldestMs = nowMs - Kademlia.REPROVIDE_MS * 3 / 2 - HOUR_MS;
        assertThat(said.values()).allMatch(atMs -> atMs >= oldestMs);
      }
    }
    assertThat(most).as("lookups in a minute").isLessThan(5);
    assertThat((double) lookups / 3 / KEYS).as("lookups a key, each time").isLessThan(aKey);
    assertThat((double) messages / 3 / KEYS).as("how often in 22 hours").isBetween(0.9, 1.8);
  }
}
