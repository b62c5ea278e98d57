package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.nat.MachineDriver;
import io.kaiku.nat.relay.core.AutoRelay.Event;
import io.kaiku.nat.relay.core.AutoRelay.Keep;
import io.kaiku.nat.relay.core.AutoRelay.Timer;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Being reached through a relay while it comes, refuses and goes. */
class AutoRelayTest {
  private static final PeerId RELAY =
      Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
  private static final PeerLink LINK =
      new PeerLink(Direction.OUTBOUND, "", false, Multiaddr.of("/ip4/192.0.2.1/tcp/1"));
  private static final RelayMessage GRANTED =
      new RelayMessage.Reserved(3_600, List.of(), Bytes.EMPTY, CircuitLimit.NONE);

  private final AutoRelay reservations = new AutoRelay(new Beliefs());
  private final Outbox<RelayMessage, Timer, Event> out = new Outbox<>();

  @Test
  void aReservationIsRenewedAndHeldAgain() {
    assertThat(handle(new In.Do<>(new Keep(List.of(RELAY), 0))))
        .containsExactly(new Out.Dial<>(RELAY));
    long question = questionIn(handle(new In.PeerUp<>(RELAY, LINK)));

    var held = handle(new In.Answered<>(question, GRANTED));
    assertThat(held.getFirst())
        .isEqualTo(new Out.Emit<>(new Event.Held(RELAY, List.of(), CircuitLimit.NONE)));
    Out.After<RelayMessage, Timer, Event> renewal = timerIn(held);
    assertThat(renewal.delayMs()).isEqualTo(1_800_000);
    long again = questionIn(handle(new In.Fired<>(renewal.timer())));
    handle(new In.Answered<>(again, GRANTED));

    assertThat(handle(new In.Fired<>(renewal.timer()))).as("of a renewal that is over").isEmpty();
    var lost = handle(new In.PeerDown<>(RELAY));
    assertThat(lost.getFirst()).isEqualTo(new Out.Emit<>(new Event.Lost(RELAY)));
    assertThat(handle(new In.Fired<>(timerIn(lost).timer())))
        .containsExactly(new Out.Dial<>(RELAY));
  }

  @Test
  void whoIsRefusedAsksLessAndLessOften() {
    handle(new In.Do<>(new Keep(List.of(RELAY), 0)));
    long question = questionIn(handle(new In.PeerUp<>(RELAY, LINK)));
    List<Long> pauses = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      Reason why = new Reason(ErrorCode.NO_ERROR, "no");
      Out.After<RelayMessage, Timer, Event> later = timerIn(handle(new In.Failed<>(question, why)));
      pauses.add(later.delayMs());
      question = questionIn(handle(new In.Fired<>(later.timer())));
    }
    assertThat(pauses).startsWith(5_000L, 10_000L, 20_000L).endsWith(300_000L, 300_000L);
  }

  @Test
  void whatIsNotWantedAnyMoreIsGone() {
    handle(new In.Do<>(new Keep(List.of(RELAY), 0)));
    long question = questionIn(handle(new In.PeerUp<>(RELAY, LINK)));
    handle(new In.Answered<>(question, GRANTED));

    assertThat(handle(new In.Do<>(new Keep(List.of(), 0))))
        .containsExactly(new Out.Emit<>(new Event.Lost(RELAY)));
    assertThat(handle(new In.PeerDown<>(RELAY))).isEmpty();
  }

  @Test
  void foundRelaysAreHeldReplacedAndSearchedFor() {
    var machine = new MachineDriver<>(reservations);
    List<PeerId> found = Stream.generate(MachineDriver::newPeer).limit(4).toList();
    machine.environment =
        effect -> {
          if (effect instanceof Out.Ask<RelayMessage, Timer, Event>(var to, long turn, var any)) {
            var full = new RelayMessage.Refused(RelayMessage.Status.RESERVATION_REFUSED);
            machine.handle(new In.Answered<>(turn, to.equals(found.get(0)) ? full : GRANTED));
          }
        };
    for (PeerId relay : found) {
      machine.peerUp(relay, "/ip4/9.9.9.9/tcp/1");
      machine.command(new AutoRelay.Found(relay));
    }
    assertThat(machine.sent).as("while others can dial us").isEmpty();

    machine.command(new Keep(List.of(), 2));
    machine.advance(60_000);
    assertThat(machine.events(Event.Held.class))
        .extracting(Event.Held::relay)
        .containsExactlyInAnyOrder(found.get(1), found.get(2));

    machine.handle(new In.PeerDown<>(found.get(1)));
    assertThat(machine.events(Event.Held.class).getLast().relay()).isEqualTo(found.get(3));
    assertThat(machine.events(Event.Refused.class)).as("who has refused comes last").hasSize(1);
    assertThat(machine.events(Event.Search.class)).isEmpty();

    machine.handle(new In.PeerDown<>(found.get(2)));
    machine.advance(10_000);
    assertThat(machine.events(Event.Search.class)).isNotEmpty();
  }

  private static long questionIn(List<Out<RelayMessage, Timer, Event>> effects) {
    return ((Out.Ask<RelayMessage, Timer, Event>) effects.getFirst()).exchange();
  }

  private static Out.After<RelayMessage, Timer, Event> timerIn(
      List<Out<RelayMessage, Timer, Event>> effects) {
    return (Out.After<RelayMessage, Timer, Event>) effects.getLast();
  }

  private List<Out<RelayMessage, Timer, Event>> handle(
      In<AutoRelay.Command, RelayMessage, Timer> in) {
    reservations.handle(in, 0, out);
    List<Out<RelayMessage, Timer, Event>> effects = new ArrayList<>();
    out.drain(effects::add);
    return effects;
  }
}
