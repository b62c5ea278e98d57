package io.kaiku.examples;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.traffic.Grant;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Published;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** The snippets of the manual's page on uplinks. */
final class Sensors {
  private Sensors() {}

  static Peer startServer(String listen, String... seeds) {
    Peer server = Peer.builder().listen(listen).seeds(seeds).uplinkRelay(true).startBlocking();
    return server;
  }

  static CompletionStage<Published> publishReading(String server, String standby) {
    Peer device = Peer.builder().listen().uplink(server, standby).startBlocking();
    EventTopic<String> readings = EventBus.of(device).topic("readings", Codec.utf8());
    CompletionStage<Published> confirmed = readings.publish("21.5");
    return confirmed.whenComplete((result, failure) -> device.close());
  }

  static Peer startPaidServer(
      String listen, Predicate<PeerId> isCustomer, Map<String, Long> bytesByGrant) {
    Grant hour = Grant.unlimited().withRate(1_000_000).withDuration(Duration.ofHours(1));
    Peer server =
        Peer.builder()
            .listen(listen)
            .uplinkRelay(true)
            .admission(
                request -> isCustomer.test(request.peer()) ? hour : Grant.denied("not a customer"))
            .accounting(usage -> bytesByGrant.put(usage.id(), usage.bytes()))
            .startBlocking();
    return server;
  }
}
