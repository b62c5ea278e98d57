package io.kaiku.nat.autonat.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.nat.autonat.core.AutonatMessage.DataWanted;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Paid;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.autonat.core.AutonatServer.Dial;
import io.kaiku.nat.autonat.core.AutonatServer.Dialed;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Cases AN1 and AN2 of the project's list of hostile ones. */
class AutonatServerTest {
  private static final List<PeerId> PEERS =
      IntStream.range(0, 10)
          .mapToObj(i -> Identity.generate(KeyType.ED25519, new SecureRandom()).peerId())
          .toList();
  private static final Multiaddr OWN = Multiaddr.of("/ip4/8.8.8.8/tcp/4001");
  private static final Multiaddr OTHER = Multiaddr.of("/ip4/9.9.9.9/tcp/4001");

  private final AutonatServer autonat =
      new AutonatServer(new AutonatServer.Grants(60, 12, 2, false), new SplittableRandom(1), 0);
  private final Outbox<AutonatMessage, Void, Dial> out = new Outbox<>();
  private long questions;
  private long nowMs;

  @Test
  void anotherHostIsDialedForDataOnly() {
    up(0);
    var wanted = (DataWanted) ((Out.Reply<?, ?, ?>) ask(0, OTHER)).answer();
    assertThat(wanted.bytes()).isBetween(30_000L, 100_000L);

    long before = questions;
    assertThat(handle(new In.Asked<>(PEERS.get(0), ++questions, new Paid(before))))
        .containsExactly(
            new Out.Emit<>(
                new Dial(questions, 0, PEERS.get(0), List.of(OTHER), OptionalLong.of(42))));
    assertThat(handle(new In.Asked<>(PEERS.get(0), ++questions, new Paid(before))))
        .as("paid once, dialed once")
        .isEmpty();
  }

  @Test
  void itsOwnHostIsDialedAtOnce() {
    up(0);
    assertThat(ask(0, OWN))
        .isEqualTo(
            new Out.Emit<>(
                new Dial(questions, 0, PEERS.get(0), List.of(OWN), OptionalLong.of(42))));
    assertThat(handle(new In.Do<>(new Dialed(questions, new Response(Outcome.REACHED, 0)))))
        .containsExactly(new Out.Reply<>(questions, new Response(Outcome.REACHED, 0)));
  }

  @Test
  void aFirstAddressThatIsDialedIsChosen() {
    up(0);
    List<Multiaddr> addresses =
        List.of(
            Multiaddr.EMPTY,
            Multiaddr.of("/ip4/192.168.1.1/tcp/1"),
            Multiaddr.of("/ip4/127.0.0.1/tcp/1"),
            Multiaddr.of("/dns4/example.com/tcp/1"),
            OWN);
    assertThat(handle(new In.Asked<>(PEERS.get(0), ++questions, new Request(addresses, 42))))
        .containsExactly(
            new Out.Emit<>(
                new Dial(questions, 4, PEERS.get(0), List.of(OWN), OptionalLong.of(42))));
    assertThat(
            handle(
                new In.Asked<>(
                    PEERS.get(0), ++questions, new Request(addresses.subList(0, 4), 42))))
        .containsExactly(new Out.Reply<>(questions, new Response(Outcome.REFUSED, 0)));
  }

  @Test
  void fewAreDialedAtATimeAndInAMinute() {
    IntStream.range(0, 10).forEach(this::up);
    ask(0, OWN);
    ask(0, OWN);
    assertThat(ask(0, OWN)).isEqualTo(rejected());
    handle(new In.Do<>(new Dialed(1, new Response(Outcome.NOT_REACHED, 0))));
    handle(new In.Do<>(new Dialed(2, new Response(Outcome.NOT_REACHED, 0))));

    assertThat(dialed(0, 100)).as("of one peer, with the first three").isEqualTo(9);
    int all = IntStream.range(1, 10).map(i -> dialed(i, 100)).sum();
    assertThat(all).as("of all, with the first three").isEqualTo(60 - 3 - 9);
    nowMs += 60_000;
    assertThat(dialed(0, 100)).isEqualTo(12);
  }

  private int dialed(int peer, int times) {
    int dialed = 0;
    for (int i = 0; i < times; i++) {
      if (ask(peer, OWN) instanceof Out.Emit) {
        dialed++;
        handle(new In.Do<>(new Dialed(questions, new Response(Outcome.NOT_REACHED, 0))));
      }
    }
    return dialed;
  }

  private Out<AutonatMessage, Void, Dial> rejected() {
    return new Out.Reply<>(questions, new Response(Outcome.REJECTED, 0));
  }

  private void up(int peer) {
    handle(new In.PeerUp<>(PEERS.get(peer), new PeerLink(Direction.INBOUND, "", false, OWN)));
  }

  private Out<AutonatMessage, Void, Dial> ask(int peer, Multiaddr address) {
    Request request = new Request(List.of(address), 42);
    return handle(new In.Asked<>(PEERS.get(peer), ++questions, request)).getFirst();
  }

  private List<Out<AutonatMessage, Void, Dial>> handle(In<Dialed, AutonatMessage, Void> in) {
    autonat.handle(in, nowMs, out);
    List<Out<AutonatMessage, Void, Dial>> effects = new ArrayList<>();
    out.drain(effects::add);
    return effects;
  }
}
