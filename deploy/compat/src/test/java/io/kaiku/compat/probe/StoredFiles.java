package io.kaiku.compat.probe;

import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Writes every kind of file that a release stores into the directory that its argument names.
 * {@code peer-ids.txt} lists the PeerId of each key file.
 */
public final class StoredFiles {
  /** The password of the files named {@code *.encrypted}. It is not ASCII, to pin its encoding. */
  public static final String PASSWORD = "pässword";

  /**
   * The listen address of the peer with {@code ed25519.key}. It is stored in the other peer's data
   * directory, {@code data}.
   */
  public static final String REMEMBERED_ADDRESS = "/memory/7001";

  private StoredFiles() {}

  public static void main(String[] args) throws IOException {
    Path directory = Files.createDirectories(Path.of(args[0]));
    List<String> ids = new ArrayList<>();
    for (KeyType type : KeyType.values()) {
      String name = type.name().toLowerCase(Locale.ROOT);
      Keys plain = Keys.plain(directory.resolve(name + ".key"));
      ids.add(name + ".key " + plain.create(type).peerId());
      Keys encrypted =
          Keys.encrypted(directory.resolve(name + ".encrypted"), PASSWORD.toCharArray());
      ids.add(name + ".encrypted " + encrypted.create(type).peerId());
    }
    ids.add("data/key " + writePrivateNetwork(directory));
    Files.write(directory.resolve("peer-ids.txt"), ids);
  }

  /** Runs two members of a private network, and returns the id of the one with a data directory. */
  private static String writePrivateNetwork(Path directory) throws IOException {
    Path networkKey = directory.resolve("network.key");
    Path members = directory.resolve("members");
    Path data = Files.createDirectories(directory.resolve("data"));
    Path otherKey = directory.resolve("ed25519.key");
    Keys.createNetworkKey(networkKey);
    Files.write(
        members,
        List.of(
            "# The members of the network",
            Keys.plain(otherKey).load().peerId().toString(),
            Keys.plain(data.resolve("key")).loadOrCreate().peerId().toString()));
    try (Peer other =
            Peer.builder()
                .keyFile(otherKey)
                .networkKeyFile(networkKey)
                .membersFile(members)
                .dataCentre("us")
                .dhtServer()
                .listen(REMEMBERED_ADDRESS)
                .startBlocking();
        Peer peer =
            Peer.builder()
                .dataFolder(data)
                .networkKeyFile(networkKey)
                .membersFile(members)
                .dhtServer()
                .listen("/memory/7002")
                .seeds(other.addresses().getFirst().toString())
                .startBlocking()) {
      EventBus.of(peer).topic("orders", Codec.utf8()).subscribe(event -> {});
      var topic = EventBus.of(other).topic("orders", Codec.utf8());
      topic.ready().thenCompose(peers -> topic.publish("1")).toCompletableFuture().join();
      peer.dataCentres(List.of(other.id())).toCompletableFuture().join();
      return peer.id().toString();
    }
  }
}
