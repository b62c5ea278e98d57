package io.kaiku.nat.relay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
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
import io.kaiku.nat.relay.core.RelayMessage.Call;
import io.kaiku.nat.relay.core.RelayMessage.Connect;
import io.kaiku.nat.relay.core.RelayMessage.Joined;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Reserve;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import io.kaiku.reach.relay.RelayService;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Cases RE1, RE2 and RE4 of the project's list of hostile ones, and what else a relay decides. */
class CircuitRelayTest {
  private static final CircuitLimit LIMIT = new CircuitLimit(120, 131_072);
  private static final List<PeerId> PEERS =
      IntStream.range(0, 200)
          .mapToObj(i -> Identity.generate(KeyType.ED25519, new SecureRandom()).peerId())
          .toList();
  private static final PeerId SELF = PEERS.get(199);

  private final RelayService relay =
      new RelayService(
          SELF, new RelayService.Grants(128, 8, 128, 16, 3_600, LIMIT, Set.of(PEERS.get(198))));
  private final Outbox<RelayMessage, Void, Void> out = new Outbox<>();
  private long questions;

  /** Our question about the end of the newest circuit. */
  private long joined;

  private long nowMs;

  @Test
  void oneAddressHasFewReservations() {
    IntStream.range(0, 100).forEach(i -> up(i, "/ip4/192.0.2.1/tcp/" + (1_000 + i)));

    List<Integer> granted = new ArrayList<>();
    for (int round = 0; round < 100; round++) {
      for (int i = 0; i < 100; i++) {
        if (ask(i, new Reserve()) instanceof RelayMessage.Reserved && !granted.contains(i)) {
          granted.add(i);
        }
      }
    }

    assertThat(granted).as("the first may renew, others get none").hasSize(8);
  }

  @Test
  void thereAreSoManyAltogether() {
    IntStream.range(0, 198).forEach(i -> up(i, "/ip4/192.0.2." + i + "/tcp/1"));

    assertThat(
            IntStream.range(0, 198)
                .filter(i -> ask(i, new Reserve()) instanceof RelayMessage.Reserved))
        .hasSize(128);

    down(0);
    assertThat(ask(197, new Reserve())).isInstanceOf(RelayMessage.Reserved.class);
    assertThat(ask(196, new Reserve())).isEqualTo(new Refused(Status.RESERVATION_REFUSED));
    nowMs += 3_600_000;
    assertThat(ask(196, new Reserve()))
        .as("others have ended")
        .isInstanceOf(RelayMessage.Reserved.class);
  }

  @Test
  void aPeerHasSoManyCircuits() {
    up(0, "/ip4/192.0.2.1/tcp/1");
    up(1, "/ip4/192.0.2.2/tcp/1");
    ask(0, new Reserve());

    for (int i = 0; i < 16; i++) {
      assertThat(call(1, 0)).isEqualTo(LIMIT);
    }
    assertThat(ask(1, new Connect(PEERS.get(0))))
        .isEqualTo(new Refused(Status.RESOURCE_LIMIT_EXCEEDED));

    handle(new In.Answered<>(joined, new RelayMessage.Ended()));
    assertThat(call(1, 0)).as("one has ended").isEqualTo(LIMIT);
    assertThat(ask(1, new Connect(PEERS.get(0)))).isInstanceOf(Refused.class);
    handle(new In.Failed<>(joined, new Reason(ErrorCode.NO_ERROR, "the caller is gone")));
    assertThat(call(1, 0)).as("one has come to nothing").isEqualTo(LIMIT);
  }

  @Test
  void onlyWhoHasAReservationIsCalled() {
    up(0, "/ip4/192.0.2.1/tcp/1");
    up(1, "/ip4/192.0.2.2/tcp/1");

    assertThat(ask(1, new Connect(PEERS.get(0)))).isEqualTo(new Refused(Status.NO_RESERVATION));
    assertThat(ask(1, new Connect(SELF))).isEqualTo(new Refused(Status.PERMISSION_DENIED));
    ask(1, new Reserve());
    assertThat(ask(1, new Connect(PEERS.get(1)))).isEqualTo(new Refused(Status.PERMISSION_DENIED));
    assertThat(ask(1, new Call(SELF, LIMIT))).isEqualTo(new Refused(Status.UNEXPECTED_MESSAGE));
    ask(0, new Reserve());
    down(0);
    assertThat(ask(1, new Connect(PEERS.get(0))))
        .as("it ends with the connection")
        .isEqualTo(new Refused(Status.NO_RESERVATION));
  }

  @Test
  void whoDoesNotTakeTheCallIsNotReached() {
    up(0, "/ip4/192.0.2.1/tcp/1");
    up(1, "/ip4/192.0.2.2/tcp/1");
    ask(0, new Reserve());

    Out.Ask<?, ?, ?> call = (Out.Ask<?, ?, ?>) first(handle(asked(1, new Connect(PEERS.get(0)))));
    Reason late = new Reason(ErrorCode.NO_ERROR, "late");

    assertThat(answerIn(handle(new In.Failed<>(call.exchange(), late))))
        .isEqualTo(new Refused(Status.CONNECTION_FAILED));
  }

  @Test
  void whoIsTrustedHasNoLimit() {
    up(0, "/ip4/192.0.2.1/tcp/1");
    up(198, "/ip4/192.0.2.2/tcp/1");
    ask(0, new Reserve());

    assertThat(call(198, 0)).isEqualTo(CircuitLimit.NONE);
  }

  private void up(int peer, String address) {
    PeerLink link = new PeerLink(Direction.INBOUND, "", false, Multiaddr.of(address));
    handle(new In.PeerUp<>(PEERS.get(peer), link));
  }

  private void down(int peer) {
    handle(new In.PeerDown<>(PEERS.get(peer)));
  }

  private In<Void, RelayMessage, Void> asked(int from, RelayMessage question) {
    return new In.Asked<>(PEERS.get(from), ++questions, question);
  }

  /** The answer to a question that needs nobody else. */
  private RelayMessage ask(int from, RelayMessage question) {
    return answerIn(handle(asked(from, question)));
  }

  /** What a circuit may carry to one who takes the call. */
  private CircuitLimit call(int from, int to) {
    var call = (Out.Ask<?, ?, ?>) first(handle(asked(from, new Connect(PEERS.get(to)))));
    assertThat(call.to()).isEqualTo(PEERS.get(to));
    Joined taken = new Joined(CircuitLimit.NONE, 7);
    var join = (Out.Ask<?, ?, ?>) first(handle(new In.Answered<>(call.exchange(), taken)));
    joined = join.exchange();
    var wish = (RelayMessage.Join) join.question();
    assertThat(wish.question()).isEqualTo(questions);
    assertThat(wish.way()).isEqualTo(7);
    return wish.limit();
  }

  private static RelayMessage answerIn(List<Out<RelayMessage, Void, Void>> effects) {
    return ((Out.Reply<RelayMessage, Void, Void>) first(effects)).answer();
  }

  private static <T> T first(List<T> effects) {
    return effects.getFirst();
  }

  private List<Out<RelayMessage, Void, Void>> handle(In<Void, RelayMessage, Void> in) {
    relay.handle(in, nowMs, out);
    List<Out<RelayMessage, Void, Void>> effects = new ArrayList<>();
    out.drain(effects::add);
    return effects;
  }
}
