package io.kaiku.architecture.access;

import io.kaiku.app.admin.HttpGateway;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.Identity;
import io.kaiku.leaf.Leaf;
import io.kaiku.leaf.LeafBuilder;
import io.kaiku.nats.NatsGateway;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import io.nats.client.Connection;
import io.nats.client.Nats;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The clients of one party: a bus with an admin server and a NATS gateway, a device and a leaf.
 * None has a list.
 */
final class Visitor {
  final String name;
  final EventBus bus;
  final HttpGateway http;
  private final Site site;
  private final Path directory;
  private final Identity device;
  private final String leaf;

  Visitor(Site site, String name) throws IOException {
    this.site = site;
    this.name = name;
    directory = Files.createDirectory(site.directory.resolve(name));
    CommandPeer peer = site.closing(CommandPeer.start(site.undialable()));
    bus = EventBus.of(peer.peer());
    http = site.closing(new HttpGateway(peer, directory));
    device = Keys.plain(directory.resolve("device.key")).loadOrCreate();
    // Opening a leaf creates its key, and dials nothing.
    try (Leaf created = leafOf("/ip4/127.0.0.1/tcp/1/p2p/" + bus.id()).open()) {
      leaf = created.id().toString();
    }
  }

  List<String> ids() {
    return List.of(bus.id(), device.peerId().toString(), leaf);
  }

  EventTopic<String> topic(String topic) {
    return bus.topic(topic, Codec.utf8());
  }

  RequestTopic<String, String> service(String service) {
    return bus.requests(service, Codec.utf8(), Codec.utf8());
  }

  /** Connects a client to a new gateway of the bus. */
  Connection nats(String topic) throws IOException, InterruptedException {
    NatsGateway gateway =
        site.closing(
            NatsGateway.builder(bus).listen("127.0.0.1:0").topics(topic).requests(topic).start());
    return site.closing(Nats.connect(gateway.urls().getFirst().toString()));
  }

  Peer startDevice() {
    return site.undialable().identity(device).uplink(site.address()).startBlocking();
  }

  LeafBuilder leaf() {
    return leafOf(site.address());
  }

  private LeafBuilder leafOf(String gateway) {
    return Leaf.builder(directory.resolve("leaf")).timeout(Site.TIMEOUT).gateways(gateway);
  }

  /** Waits until the owner has received the earlier subscriptions of the bus. */
  void flushSubscriptions(String topic) {
    Wait.value(topic(topic).ready(0, Site.TIMEOUT));
    String marker = "marker-" + name + "-" + topic;
    var unused = bus.peer().topic(marker).join();
    Wait.value(site.owner.peer().topic(marker).ready(1, Site.TIMEOUT));
  }
}
