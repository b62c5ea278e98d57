package io.kaiku.telemetry.actor;

import io.kaiku.kernel.disk.Disk;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.Provenance;
import io.kaiku.telemetry.core.AggregatorConfig;
import io.kaiku.telemetry.core.AggregatorKeys;
import io.kaiku.telemetry.core.LeaderMachine;
import io.kaiku.telemetry.core.TelemetryCodec;
import io.kaiku.telemetry.core.TelemetryCommand;
import io.kaiku.telemetry.core.TelemetryEvent;
import io.kaiku.telemetry.core.TelemetryMachine;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** Serves uploads, and sends requests to the helpers. */
record LeaderRole(
    List<AggregatorKeys> tasks, Disk disk, Consumer<TelemetryEvent.LeaderState> listener)
    implements TelemetryRole {

  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(30_000, new PeerQuota.Bounds(1, 1_024));

  @Override
  public TelemetryMachine machine(ProtocolContext context) throws IOException {
    for (AggregatorKeys keys : tasks) {
      AggregatorConfig helper = keys.task().helper();
      context
          .peerstore()
          .update(
              (peerstore, nowMs) ->
                  peerstore.add(
                      helper.peer(),
                      List.of(helper.address().withoutPeerId()),
                      Provenance.USER,
                      nowMs));
    }
    return new LeaderMachine(tasks, disk, context.tools().random());
  }

  @Override
  public Carrier<TelemetryMessage> carrier() {
    var upload =
        UnaryProtocol.of(
            TelemetryCodec.UPLOAD_PROTOCOL,
            TelemetryCodec.MAX_UPLOAD_BYTES,
            TelemetryCodec::encode,
            (connection, message) -> TelemetryCodec.decodeRequest(message));
    // Outbound requests use the first protocol.
    return new Requests<>(BOUNDS, List.of(HelperRole.aggregateProtocol().served(false), upload));
  }

  @Override
  public List<String> protocols() {
    return List.of(TelemetryCodec.UPLOAD_PROTOCOL);
  }

  @Override
  public void onEvent(TelemetryEvent event, Consumer<TelemetryCommand> machine) {
    if (event instanceof TelemetryEvent.LeaderState state) {
      listener.accept(state);
    }
  }
}
