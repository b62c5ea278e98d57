package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.testing.FixedPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The state that a peer restores from its data directory after a restart. */
@Tag("system")
class DataDirectoryRestartTest {
  private static final int SEEDS = 3;

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @TempDir private Path directory;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "restart");
  }

  @Test
  void aNetworkFormsAgainWithoutAnyOfItsSeeds() {
    formsAgainWithoutSeeds(12);
  }

  @Test
  @Tag("long")
  void aNetworkOfFiftyFormsAgainWithoutAnyOfItsSeeds() {
    formsAgainWithoutSeeds(50);
  }

  private void formsAgainWithoutSeeds(int size) {
    List<Peer> peers = new ArrayList<>();
    try {
      for (int i = 0; i < size; i++) {
        PeerBuilder builder = peer(i).listen("127.0.0.1:" + FixedPorts.reserved());
        peers.add(i == 0 ? builder.startBlocking() : builder.seeds(seeds(peers)).startBlocking());
      }
      Wait.until("all peers form one network", () -> reachableCount(peers) == size);
      Wait.until(
          "every peer is connected to more than the seeds",
          () -> peers.stream().allMatch(this::hasNonSeedPeers));

      List<Peer> seeds = peers.subList(0, SEEDS);
      seeds.forEach(Peer::close);
      seeds.clear();
      for (int i = 0; i < peers.size(); i += 2) {
        Peer before = peers.get(i);
        String address = before.addresses().getFirst().withoutPeerId().toString();
        before.close();
        Peer after = peer(i + SEEDS).listen(address).startBlocking();
        assertThat(after.id()).isEqualTo(before.id());
        peers.set(i, after);
      }

      Wait.until(
          "the remaining peers form one network again",
          () -> reachableCount(peers) == peers.size());
    } finally {
      peers.forEach(Peer::close);
    }
  }

  private PeerBuilder peer(int number) {
    return Peer.builder().system(system).dataFolder(directory.resolve("peer-" + number));
  }

  private static String[] seeds(List<Peer> peers) {
    return peers.stream()
        .limit(SEEDS)
        .map(peer -> peer.addresses().getFirst().toString())
        .toArray(String[]::new);
  }

  private boolean hasNonSeedPeers(Peer peer) {
    return connected(peer).size() > SEEDS;
  }

  /** Returns the size of the connected component that contains the first peer. */
  private static int reachableCount(List<Peer> peers) {
    Map<PeerId, Peer> byId = new HashMap<>();
    peers.forEach(peer -> byId.put(peer.id(), peer));
    Set<PeerId> reachableCount = new HashSet<>();
    Deque<Peer> next = new ArrayDeque<>(List.of(peers.getFirst()));
    while (!next.isEmpty()) {
      Peer peer = next.remove();
      if (reachableCount.add(peer.id())) {
        connected(peer).stream().map(byId::get).filter(byId::containsValue).forEach(next::add);
      }
    }
    return reachableCount.size();
  }

  private static List<PeerId> connected(Peer peer) {
    return Wait.value(peer.peers()).stream()
        .filter(RemotePeer::connected)
        .map(RemotePeer::id)
        .toList();
  }

  @Test
  void dhtServerKeepsItsValuesAndPeers() {
    Bytes key = Bytes.utf8("/text/greeting");
    Bytes song = Dht.keyOf("a song");
    try (Peer other = server("other").startBlocking()) {
      String seed = other.addresses().getFirst().toString();
      try (Peer first = server("server").seeds(seed).startBlocking()) {
        assertThat(Wait.value(other.dht().put(key, Bytes.utf8("good morning")))).isEqualTo(1);
        assertThat(Wait.value(other.dht().provide(song))).isEqualTo(1);
        Wait.until("the server knows the other", () -> knows(first, other));
      }
      try (Peer again = server("server").startBlocking()) {
        Wait.until("the restarted server reconnects", () -> connected(other).contains(again.id()));
        Wait.until("the restarted server has the value", () -> has(other, key, "good morning"));
      }
    }
  }

  private PeerBuilder server(String name) {
    return Peer.builder()
        .system(system)
        .listen("127.0.0.1:0")
        .dhtServer()
        .openNamespaces(List.of("text"))
        .dataFolder(directory.resolve(name));
  }

  private static boolean has(Peer peer, Bytes key, String value) {
    return Wait.value(
        peer.dht()
            .get(key)
            .handle(
                (found, failure) ->
                    failure == null && found.filter(Bytes.utf8(value)::equals).isPresent()));
  }

  private static boolean knows(Peer server, Peer other) {
    return Wait.value(server.dht().table()).stream().anyMatch(all -> all.contains(other.id()));
  }

  @Test
  void dataDirectoryCannotBeShared() throws IOException {
    try (Peer peer = peer(0).listen().startBlocking()) {
      assertThatThrownBy(() -> peer(0).listen().startBlocking())
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContaining("another peer uses it; give each peer its own directory");
      assertThat(peer.id()).isNotNull();
    }
    Path file = directory.resolve("file");
    Files.writeString(file, "text");
    assertThatThrownBy(() -> Peer.builder().dataFolder(file).startBlocking())
        .isInstanceOf(KaikuException.class)
        .hasMessageContaining(file.toString());
  }

  @Test
  void corruptDatastoreIsMovedAside() throws IOException {
    Path dataDirectory = directory.resolve("peer-0");
    peer(0).listen().startBlocking().close();
    Files.write(dataDirectory.resolve("known.db"), new byte[64 << 10]);

    peer(0).listen().startBlocking().close();

    try (var files = Files.list(dataDirectory)) {
      assertThat(files).anyMatch(file -> file.getFileName().toString().contains(".broken-"));
    }
  }
}
