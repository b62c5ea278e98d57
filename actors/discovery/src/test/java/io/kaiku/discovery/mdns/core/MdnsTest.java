package io.kaiku.discovery.mdns.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.mdns.core.Mdns.Command;
import io.kaiku.discovery.mdns.core.Mdns.Event;
import io.kaiku.discovery.mdns.core.Mdns.Timer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** One machine in virtual time. */
class MdnsTest {
  private static final PeerId SELF =
      MdnsPacketTest.peer("12D3KooWAoPJscGdYAbEkpAFqp192BAyMUAu6MzjxP9McR5tGhuv");
  private static final PeerId OTHER =
      MdnsPacketTest.peer("12D3KooWPSKK5bCJHVkUrED4CNyyMVGSeFEVuR4PXtCvHHTgJKYf");
  private static final List<Multiaddr> THERE = List.of(Multiaddr.of("/ip4/10.0.0.2/tcp/1"));
  private static final int FOREIGN = 0;

  private record Due(long atMs, Timer timer) {}

  private long nowMs = Long.MAX_VALUE - 5_000;
  private final long startMs = nowMs;
  private final Mdns machine = new Mdns(SELF, new SplittableRandom(1), nowMs);
  private final List<Due> timers = new ArrayList<>();
  private final List<Long> askedMs = new ArrayList<>();
  private final List<Long> answeredMs = new ArrayList<>();
  private final List<Event.Found> found = new ArrayList<>();
  private final List<PeerId> dialed = new ArrayList<>();

  private void handle(In<Command, Void, Timer> in) {
    var outbox = new Outbox<Void, Timer, Event>();
    machine.handle(in, nowMs, outbox);
    var own = new ArrayList<Integer>();
    outbox.drain(
        effect -> {
          switch (effect) {
            case Out.After<Void, Timer, Event>(long delayMs, Timer timer) ->
                timers.add(new Due(nowMs + delayMs, timer));
            case Out.Emit<Void, Timer, Event>(Event.Ask(int id)) -> {
              askedMs.add(nowMs - startMs);
              own.add(id);
            }
            case Out.Emit<Void, Timer, Event>(Event.Answer()) -> answeredMs.add(nowMs - startMs);
            case Out.Emit<Void, Timer, Event>(Event.Found news) -> found.add(news);
            case Out.Dial<Void, Timer, Event>(PeerId peer) -> dialed.add(peer);
            default -> throw new AssertionError(effect);
          }
        });
    own.forEach(id -> hear(new MdnsPacket(id, true, List.of()))); // a multicast comes back
  }

  private void hear(MdnsPacket packet) {
    handle(new In.Do<>(new Command.Heard(packet)));
  }

  private void see(PeerId peer, long ttlSeconds) {
    hear(new MdnsPacket(0, false, List.of(new MdnsAnnouncement(peer, THERE, ttlSeconds))));
  }

  private void runFor(long ms) {
    runFor(ms, () -> {});
  }

  /** Fires what is due, and does something each second. */
  private void runFor(long ms, Runnable eachSecond) {
    for (long untilMs = nowMs + ms; untilMs - nowMs > 0; nowMs++) {
      var due = timers.stream().filter(one -> nowMs - one.atMs() >= 0).toList();
      timers.removeAll(due);
      due.forEach(one -> handle(new In.Fired<>(one.timer())));
      if ((nowMs - startMs) % 1_000 == 0) {
        eachSecond.run();
      }
    }
  }

  @Test
  void asksLessAndLess() {
    handle(new In.Do<>(new Command.Joined()));
    runFor(600_000);

    assertThat(askedMs.get(0)).isLessThan(1_000);
    assertThat(askedMs.get(2)).isLessThan(6_000);
    assertThat(askedMs).hasSizeBetween(18, 26);
    assertThat(answeredMs).as("its own questions, too").hasSameSizeAs(askedMs);
  }

  @Test
  void whatOthersAskNeedNotBeAskedAgain() {
    handle(new In.Do<>(new Command.Joined()));
    runFor(600_000, () -> hear(new MdnsPacket(FOREIGN, true, List.of())));

    assertThat(askedMs).hasSize(2);
  }

  @Test
  void answersOnceASecondHoweverManyAsk() {
    handle(new In.Do<>(new Command.Joined()));
    runFor(2_000);
    answeredMs.clear();
    for (int i = 0; i < 1_000; i++) {
      hear(new MdnsPacket(FOREIGN, true, List.of()));
      runFor(10);
    }

    assertThat(answeredMs).hasSizeBetween(8, 11);
  }

  @Test
  void findsDialsAndForgets() {
    handle(new In.Do<>(new Command.Joined()));
    see(SELF, 120);
    see(OTHER, 120);
    see(OTHER, 120);
    runFor(2_000);
    assertThat(found).containsExactly(new Event.Found(OTHER, THERE));
    assertThat(dialed).containsExactly(OTHER);

    runFor(119_000);
    assertThat(found).hasSize(2).endsWith(new Event.Found(OTHER, List.of()));
    see(OTHER, 120);
    see(OTHER, 0);
    see(OTHER, 0);
    assertThat(found).hasSize(4).endsWith(new Event.Found(OTHER, List.of()));
  }

  @Test
  void anotherLanIsAskedAtOnce() {
    handle(new In.Do<>(new Command.Joined()));
    runFor(300_000, () -> see(OTHER, 120));
    askedMs.clear();
    dialed.clear();

    handle(new In.Do<>(new Command.Joined()));
    runFor(1_100);

    assertThat(askedMs).isNotEmpty();
    assertThat(dialed).as("whatever failed before").contains(OTHER);
  }
}
