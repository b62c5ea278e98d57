package io.kaiku.durable.core.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Intervene;
import io.kaiku.durable.core.rpc.DurableMessage.Intervened;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Who may see and clear the failing events of a subscription. */
class InterventionAccessTest {
  private static final PeerId READER = SimPeer.numbered(1);
  private static final PeerId MANAGER = SimPeer.numbered(2);
  private static final Generation FIRST = new Generation(1, 1, 1);

  private final HostFixture keeper = new HostFixture();
  private EventRef event;
  private FailureState.Retry retry;

  @BeforeEach
  void failAnEvent() {
    keeper.start(
        "orders",
        new Manifest(
            1,
            new TreeMap<>(Map.of(HostFixture.SELF, "")),
            List.of(),
            1,
            1,
            new Manifest.Retention(HostFixture.DAY_MS, Long.MAX_VALUE, false),
            new Manifest.Access(null, List.of(READER), List.of(MANAGER))));
    keeper.publish(READER, 1);
    event = new EventRef(keeper.store.topic("orders").streams().getFirst(), 1);
    retry = new FailureState.Retry(event, event, 1, 1);
    keeper.request(
        MANAGER,
        new Define(
            1,
            1,
            new Definition(
                "billing",
                FIRST,
                false,
                List.of(),
                Map.of(),
                Bytes.EMPTY,
                Definition.Options.NONE)));
    var failure =
        new FailedEvent(
            event,
            1,
            "card",
            false,
            1,
            new FailedEvent.Attempts(2, "declined", 1, 1, false),
            0,
            false);
    var state =
        new FailureState(
            List.of(new BucketState(1, 1, 1, true, false, List.of(failure))),
            List.of(event),
            List.of(retry),
            List.of());
    keeper.request(
        READER,
        new Heartbeat(
            7,
            1,
            "billing",
            FIRST,
            true,
            true,
            List.of(),
            Map.of(),
            "",
            state,
            SubscriptionDetails.Load.UNKNOWN,
            0));
  }

  private List<String> blockedAsSeenBy(PeerId peer) {
    return ((Report) keeper.request(peer, new Inspect(1, false)))
        .status().report().getSubscriptionsList().getFirst().getDetails().getBlockedList().stream()
            .map(Wire.BlockedReport::getFailure)
            .map(one -> one.getKey() + "/" + one.getAttempts() + "/" + one.getError())
            .toList();
  }

  @Test
  void onlyAReaderSeesKeysAndErrors() {
    assertThat(blockedAsSeenBy(READER)).containsExactly("card/2/declined");
    assertThat(blockedAsSeenBy(MANAGER)).containsExactly("/2/");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyAManagerSkipsAndRetries(boolean skips) {
    var query =
        new Intervene(
            1,
            0,
            "billing",
            false,
            skips ? event : null,
            skips ? List.of() : List.of(retry),
            false);
    var change = new Intervene(1, 0, "billing", true, query.skip(), query.retries(), false);

    assertThat(keeper.request(READER, change))
        .isEqualTo(new DurableMessage.Refused(1, 0, Refusal.DENIED));
    assertThat(keeper.request(SimPeer.numbered(3), query))
        .isEqualTo(new DurableMessage.Refused(1, 0, Refusal.DENIED));
    assertThat(keeper.request(READER, query))
        .isEqualTo(new Intervened(1, 0, 2, List.of(InterventionState.OPEN)));
    assertThat(keeper.request(MANAGER, change))
        .isEqualTo(new Intervened(1, 0, 2, List.of(InterventionState.PENDING)));
  }
}
