package io.kaiku.durable.core.publish;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class KeeperViewTest {
  private static final PeerId KEEPER = SimPeer.numbered(1);

  /** The states of a keeper that also hold up the clients that do not publish. */
  private static final Set<String> OF_THE_KEEPER =
      Set.of("RETIRED", "STORE_FAILED", "DISK_FULL", "NOT_KEPT", "POLICY_PENDING", "KEEPER_DENIED");

  @ParameterizedTest
  @EnumSource
  void aReaderIsNotToldWhyItCouldNotPublish(Refusal forecast) {
    Refusal cause = OF_THE_KEEPER.contains(forecast.name()) ? forecast : Refusal.NO_LEADER;

    assertThat(Diagnosis.explain(viewWithoutLeader(forecast), 0)).endsWith(cause.text());
  }

  @ParameterizedTest
  @EnumSource
  void aPublisherIsToldEveryRefusal(Refusal forecast) {
    assertThat(PublishChecks.explain(viewWithoutLeader(forecast), 0)).endsWith(forecast.text());
  }

  private static KeeperView viewWithoutLeader(Refusal forecast) {
    var view =
        new KeeperView(
            new ClientConfig(
                "orders",
                1,
                "eu",
                () -> List.of(KEEPER),
                batch -> true,
                nowMs -> nowMs,
                () -> Bytes.EMPTY,
                ClientConfig.KeeperTrust.ALL,
                MemoryShare.NONE));
    var keepers = new TreeMap<PeerId, String>();
    keepers.put(KEEPER, "eu");
    var manifest =
        new Manifest(
            1,
            keepers,
            List.of(),
            1,
            1,
            new Manifest.Retention(1, 1, false),
            Manifest.Access.OPEN,
            1,
            TopicSite.NONE);
    view.tick(0, new Outbox<>());
    view.observe(
        new In.Received<>(
            KEEPER,
            new Description(1, 0, manifest, 0, Bytes.EMPTY, forecast, null, null, List.of())),
        0,
        new Outbox<>());
    return view;
  }
}
