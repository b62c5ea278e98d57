package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.LOOPBACK;
import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.leaf.Leaf;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;

/**
 * A leaf that has sent one of three readings and handled one of two commands, and its uplink
 * server.
 */
record LeafSample(Path directory) implements Samples.Sample {

  @Override
  public void write() throws Exception {
    try (Peer gateway = startGateway();
        Leaf leaf = open(gateway)) {
      EventBus bus = EventBus.of(gateway);
      bus.topic("readings", Codec.utf8()).subscribe(event -> {});
      DurableTopic<String> commands = bus.topic("commands", Codec.utf8()).durable();
      await(commands.publish("handled"));
      leaf.publish("readings", "sent");
      leaf.sync();
      await(commands.publish("not yet handled"));
      leaf.publish("readings", "21.5");
      leaf.publish("readings", "22.0");
    }
  }

  @Override
  public void read() throws Exception {
    try (Peer gateway = startGateway();
        Leaf leaf = open(gateway)) {
      found("leaf", leaf.id(), "pending", leaf.pending());
      var pending = new CountDownLatch(leaf.pending());
      EventBus.of(gateway)
          .topic("readings", Codec.utf8())
          .consumer()
          .start(
              message -> {
                found("leaf reading", message.from(), message.value());
                pending.countDown();
              });
      leaf.sync();
      pending.await();
    }
  }

  private Peer startGateway() {
    return Peer.builder()
        .listen(LOOPBACK)
        .dataFolder(directory.resolve("gateway"))
        .uplinkRelay(true)
        .keep("commands")
        .startBlocking();
  }

  private Leaf open(Peer gateway) throws IOException {
    return Leaf.builder(directory.resolve("device"))
        .gateways(addressOf(gateway))
        .subscribe("commands", event -> found("leaf command", event.text()))
        .open();
  }
}
