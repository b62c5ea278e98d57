package io.kaiku.leaf;

import static io.kaiku.leaf.Backend.address;
import static io.kaiku.leaf.Backend.leaf;
import static io.kaiku.leaf.Backend.server;
import static io.kaiku.leaf.Backend.subscribe;
import static io.kaiku.leaf.Backend.take;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.node.traffic.Grant;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A leaf publishes through real uplink servers. */
class LeafPublishTest {
  private static final String TOPIC = "readings";

  @AutoClose private final Backend backend = new Backend();
  @TempDir private Path directory;

  @Test
  void eventsWaitForASubscriberAcrossARestartAndArriveInOrder() throws Exception {
    Peer server = backend.start(server());
    List<String> events = IntStream.range(0, 100).mapToObj(number -> "event " + number).toList();
    try (Leaf leaf = leaf(directory, server).open()) {
      leaf.publish("unwanted", "nothing subscribes to this");
      for (String event : events) {
        leaf.publish(TOPIC, event);
      }
    }
    Peer service = backend.start(Backend.peer().seeds(address(server)));
    BlockingQueue<String> inbox = subscribe(service, TOPIC);
    Wait.value(server.topic(TOPIC).ready(1, Backend.MINUTE));

    try (Leaf leaf = leaf(directory, server).open()) {
      assertThatIOException()
          .isThrownBy(leaf::sync)
          .withMessageEndingWith("topic unwanted: no subscriber is online");
      assertThat(take(inbox, events.size())).isEqualTo(events);
      assertThat(leaf.pending()).isEqualTo(1);

      BlockingQueue<String> local = subscribe(server, "unwanted");
      leaf.sync();
      assertThat(take(local, 1)).containsExactly("nothing subscribes to this");
      assertThat(leaf.pending()).isZero();
    }
  }

  @Test
  void oneEventTakesFiveRoundTripsAndLessThanFourKibibytes() throws Exception {
    Peer server = backend.start(server());
    BlockingQueue<String> inbox = subscribe(server, TOPIC);
    int port = server.addresses().getFirst().port(Protocol.TCP).orElseThrow();
    LockstepProxy.Cost cost;
    int quietMs = 25;
    do { // A peer that is slower than the proxy makes the count too high, but never too low.
      quietMs *= 2;
      try (var proxy = new LockstepProxy(port, quietMs);
          Leaf leaf = leaf(directory, server).gateways(proxy.address(server.id())).open()) {
        leaf.publish(TOPIC, "x".repeat(100));
        leaf.sync();
        cost = proxy.cost();
      }
    } while (cost.roundTrips() > 5 && quietMs < 1_600);

    System.out.println("one event of 100 bytes: " + cost);
    assertThat(take(inbox, 1)).containsExactly("x".repeat(100));
    assertThat(cost.roundTrips()).isEqualTo(5);
    assertThat(cost.bytes()).isLessThan(2_048); // the NAT lab counts the headers too
  }

  @Test
  void theNextServerIsTriedAndEachFailureIsExplained() throws Exception {
    Peer plain = backend.start(Backend.peer());
    Peer denying = backend.start(server().admission(request -> Grant.denied("not a customer")));
    Peer working = backend.start(server());
    String impostor = address(plain).replace(plain.id().toString(), working.id().toString());
    List<String> rejected = new ArrayList<>();
    LeafBuilder builder =
        leaf(directory, plain).onRejected((topic, payload, reason) -> rejected.add(reason));
    try (Leaf leaf = builder.gateways(address(plain), address(denying), impostor).open()) {
      leaf.publish(TOPIC, "21.5");
      assertThatIOException()
          .isThrownBy(leaf::sync)
          .withMessageContainingAll(
              "--uplink-service", "denies the uplink: not a customer", "belongs to another peer");
      assertThat(rejected).isEmpty();
    }

    BlockingQueue<String> inbox = subscribe(working, TOPIC);
    String byName = address(working).replace("/ip4/", "/dns4/");
    try (Leaf leaf = builder.gateways(address(plain), address(denying), byName).open()) {
      leaf.sync();
    }
    assertThat(take(inbox, 1)).containsExactly("21.5");
  }

  @Test
  void aRejectedEventLeavesTheOutboxOnlyThroughItsHandler() throws Exception {
    var grants = new AtomicInteger();
    Peer server =
        backend.start(
            server()
                .config("streams.topics.readings.max-data-bytes = 8")
                .admission(
                    request -> {
                      grants.incrementAndGet();
                      return Grant.unlimited();
                    }));
    BlockingQueue<String> inbox = subscribe(server, TOPIC);
    try (Leaf leaf = leaf(directory, server).open()) {
      leaf.sync();
      assertThat(grants).as("uplinks for an empty outbox").hasValue(0);
      leaf.publish(TOPIC, "far too long");
      leaf.publish(TOPIC, "short");
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("set onRejected");
      assertThat(take(inbox, 1)).containsExactly("short");
    }
    List<Integer> sizes = new ArrayList<>();
    Leaf.RejectionHandler failsOnce =
        (topic, payload, reason) -> {
          sizes.add(payload.length);
          if (sizes.size() == 1) {
            throw new IOException("no room in the log");
          }
        };
    try (Leaf leaf = leaf(directory, server).onRejected(failsOnce).open()) {
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("no room in the log");
      leaf.sync();
      assertThat(sizes).containsExactly(12, 12);
      assertThat(leaf.pending()).isZero();
    }
  }

  @Test
  void aPrivateNetworkNeedsItsNameItsKeyAndMembership() throws Exception {
    Path key = directory.resolve("network.key");
    Path otherKey = directory.resolve("other.key");
    Keys.createNetworkKey(key);
    Keys.createNetworkKey(otherKey);
    Path home = directory.resolve("leaf");
    String member = Keys.plain(home.resolve("key")).loadOrCreate().peerId().toString();
    Path members = Files.writeString(directory.resolve("members"), member);
    Peer server = backend.start(server().network("farm").networkKeyFile(key).membersFile(members));
    BlockingQueue<String> inbox = subscribe(server, TOPIC);

    assertRefused(leaf(home, server), "network key");
    assertRefused(leaf(home, server).networkKeyFile(otherKey), "network key");
    assertRefused(leaf(home, server).networkKeyFile(key).network("shop"), "another network");
    assertRefused(leaf(directory.resolve("stranger"), server).networkKeyFile(key), "members");
    try (Leaf leaf = leaf(home, server).networkKeyFile(key).network("farm").open()) {
      assertThat(leaf.id()).hasToString(member);
      leaf.sync();
    }
    assertThat(take(inbox, 3)).containsExactly("network key", "network key", "another network");
  }

  private static void assertRefused(LeafBuilder builder, String reason) throws IOException {
    try (Leaf leaf = builder.open()) {
      leaf.publish(TOPIC, reason);
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining(reason);
    }
  }
}
