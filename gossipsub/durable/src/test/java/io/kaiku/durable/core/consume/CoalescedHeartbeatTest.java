package io.kaiku.durable.core.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Renewed;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class CoalescedHeartbeatTest {
  private static final PeerId KEEPER = SimPeer.numbered(0);
  private static final CoalescedHeartbeat.Terms TERMS =
      new CoalescedHeartbeat.Terms(List.of(KEEPER), List.of(), 1, Long.MAX_VALUE);

  private final CoalescedHeartbeat heartbeat = new CoalescedHeartbeat(7);
  private final List<Long> woken = new ArrayList<>();

  private CoalescedHeartbeat.Slot enter(long client) {
    CoalescedHeartbeat.Slot slot = heartbeat.slotFor(client, () -> woken.add(client));
    slot.enter(TERMS, 0);
    return slot;
  }

  private List<Renew> tick(long nowMs) {
    List<Renew> sent = new ArrayList<>();
    heartbeat.tick(nowMs, (keeper, request) -> sent.add(request), keeper -> {});
    return sent;
  }

  private void respond(Renew request, long nowMs, Long... declined) {
    heartbeat.onRenewed(
        KEEPER, new Renewed(request.client(), request.request(), List.of(declined)), nowMs);
  }

  private static long renewedMs(CoalescedHeartbeat.Slot slot) {
    return slot.renewals().getFirst().sentMs();
  }

  @Test
  void aResponseRenewsOnlyTheMembersOfItsRequestThatItDoesNotDecline() throws MalformedException {
    var slots = LongStream.rangeClosed(0, Renew.MAX_MEMBERS).mapToObj(this::enter).toList();
    List<Renew> sent = tick(1_000);
    assertThat(sent).hasSize(2);
    var full = new Envelope(Envelope.GROUP, sent.getFirst());
    assertThat(Envelope.decode(full.encode())).isEqualTo(full);
    assertThat(full.encode().size()).isLessThan(4 << 10);

    respond(sent.getFirst(), 1_900, 5L);

    assertThat(woken).containsExactly(5L);
    assertThat(renewedMs(slots.get(4))).isEqualTo(1_000);
    assertThat(renewedMs(slots.get(5))).isEqualTo(Long.MIN_VALUE);
    assertThat(renewedMs(slots.getLast())).isEqualTo(Long.MIN_VALUE);
  }

  @Test
  void aResponseDoesNotCountForALaterPeriod() {
    CoalescedHeartbeat.Slot slot = enter(1);
    Renew first = tick(1_000).getFirst();
    Renew second = tick(2_000).getFirst();
    slot.leave();
    slot.enter(TERMS, 2_100);

    respond(first, 2_200);
    respond(second, 2_200, 1L);

    assertThat(renewedMs(slot)).isEqualTo(Long.MIN_VALUE);
    assertThat(woken).isEmpty();
  }

  @Test
  void silenceWakesTheMembersThatHaveNotLeft() {
    enter(1);
    enter(2).leave();
    assertThat(tick(6_000).getFirst().members()).containsExactly(1L);
    assertThat(tick(7_000)).isEmpty();
    assertThat(woken).containsExactly(1L);
  }

  @Test
  void membersWakeInTurnsWhileAMajorityRenewsThem() {
    List<PeerId> keepers = List.of(KEEPER, SimPeer.numbered(1), SimPeer.numbered(2));
    var slots = LongStream.range(0, 100).mapToObj(this::enter).toList();
    slots.forEach(
        slot -> slot.enter(new CoalescedHeartbeat.Terms(keepers, List.of(), 2, Long.MAX_VALUE), 0));

    slots.forEach(slot -> slot.withdraw(keepers.getLast(), 500));
    assertThat(woken).hasSize(4);
    Renew request = tick(1_000).getFirst();
    assertThat(woken).hasSize(8);
    respond(request, 1_001, 99L);
    assertThat(woken).hasSize(9).endsWith(99L);
  }
}
