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

/** Drives one machine in virtual time. */
class MdnsTest {
  private static final PeerId SELF =
      MdnsPacketTest.peer("12D3KooWAoPJscGdYAbEkpAFqp192BAyMUAu6MzjxP9McR5tGhuv");
  private static final PeerId OTHER =
      MdnsPacketTest.peer("12D3KooWPSKK5bCJHVkUrED4CNyyMVGSeFEVuR4PXtCvHHTgJKYf");
  private static final List<Multiaddr> ADDRESSES = List.of(Multiaddr.of("/ip4/10.0.0.2/tcp/1"));
  private static final int REMOTE_QUERY_ID = 0;

  private record Due(long atMs, Timer timer) {}

  private long nowMs = Long.MAX_VALUE - 5_000;
  private final long startMs = nowMs;
  private final Mdns machine = new Mdns(SELF, new SplittableRandom(1), nowMs);
  private final List<Due> timers = new ArrayList<>();
  private final List<Long> queriesMs = new ArrayList<>();
  private final List<Long> responsesMs = new ArrayList<>();
  private final List<Event.PeerUpdated> updates = new ArrayList<>();
  private final List<PeerId> dialed = new ArrayList<>();

  private void handle(In<Command, Void, Timer> in) {
    var outbox = new Outbox<Void, Timer, Event>();
    machine.handle(in, nowMs, outbox);
    var ownQueries = new ArrayList<Integer>();
    outbox.drain(
        effect -> {
          switch (effect) {
            case Out.After<Void, Timer, Event>(long delayMs, Timer timer) ->
                timers.add(new Due(nowMs + delayMs, timer));
            case Out.Emit<Void, Timer, Event>(Event.SendQuery(int id)) -> {
              queriesMs.add(nowMs - startMs);
              ownQueries.add(id);
            }
            case Out.Emit<Void, Timer, Event>(Event.SendResponse()) ->
                responsesMs.add(nowMs - startMs);
            case Out.Emit<Void, Timer, Event>(Event.PeerUpdated update) -> updates.add(update);
            case Out.Dial<Void, Timer, Event>(PeerId peer) -> dialed.add(peer);
            default -> throw new AssertionError(effect);
          }
        });
    ownQueries.forEach(id -> receive(new MdnsPacket(id, true, List.of()))); // multicast loopback
  }

  private void receive(MdnsPacket packet) {
    handle(new In.Do<>(new Command.PacketReceived(packet)));
  }

  private void announce(PeerId peer, long ttlSeconds) {
    receive(new MdnsPacket(0, false, List.of(new MdnsAnnouncement(peer, ADDRESSES, ttlSeconds))));
  }

  private void runFor(long ms) {
    runFor(ms, () -> {});
  }

  /** Advances the clock, firing due timers and running the action once a second. */
  private void runFor(long ms, Runnable eachSecond) {
    for (long untilMs = nowMs + ms; untilMs - nowMs > 0; nowMs++) {
      var due = timers.stream().filter(timer -> nowMs - timer.atMs() >= 0).toList();
      timers.removeAll(due);
      due.forEach(timer -> handle(new In.Fired<>(timer.timer())));
      if ((nowMs - startMs) % 1_000 == 0) {
        eachSecond.run();
      }
    }
  }

  @Test
  void queryIntervalGrows() {
    handle(new In.Do<>(new Command.LinkAdded()));
    runFor(600_000);

    assertThat(queriesMs.get(0)).isLessThan(1_000);
    assertThat(queriesMs.get(2)).isLessThan(6_000);
    assertThat(queriesMs).hasSizeBetween(18, 26);
    assertThat(responsesMs).as("it also responds to its own queries").hasSameSizeAs(queriesMs);
  }

  @Test
  void queriesOfOtherPeersSuppressLocalOnes() {
    handle(new In.Do<>(new Command.LinkAdded()));
    runFor(600_000, () -> receive(new MdnsPacket(REMOTE_QUERY_ID, true, List.of())));

    assertThat(queriesMs).hasSize(2);
  }

  @Test
  void respondsAtMostOnceASecond() {
    handle(new In.Do<>(new Command.LinkAdded()));
    runFor(2_000);
    responsesMs.clear();
    for (int i = 0; i < 1_000; i++) {
      receive(new MdnsPacket(REMOTE_QUERY_ID, true, List.of()));
      runFor(10);
    }

    assertThat(responsesMs).hasSizeBetween(8, 11);
  }

  @Test
  void discoversDialsAndExpiresAPeer() {
    handle(new In.Do<>(new Command.LinkAdded()));
    announce(SELF, 120);
    announce(OTHER, 120);
    announce(OTHER, 120);
    runFor(2_000);
    assertThat(updates).containsExactly(new Event.PeerUpdated(OTHER, ADDRESSES));
    assertThat(dialed).containsExactly(OTHER);

    runFor(119_000);
    assertThat(updates).hasSize(2).endsWith(new Event.PeerUpdated(OTHER, List.of()));
    announce(OTHER, 120);
    announce(OTHER, 0);
    announce(OTHER, 0);
    assertThat(updates).hasSize(4).endsWith(new Event.PeerUpdated(OTHER, List.of()));
  }

  @Test
  void newLinkIsQueriedImmediately() {
    handle(new In.Do<>(new Command.LinkAdded()));
    runFor(300_000, () -> announce(OTHER, 120));
    queriesMs.clear();
    dialed.clear();

    handle(new In.Do<>(new Command.LinkAdded()));
    runFor(1_100);

    assertThat(queriesMs).isNotEmpty();
    assertThat(dialed).as("the dial back-off is reset").contains(OTHER);
  }
}
