package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.compat.probe.StoredFiles;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.RemotePeer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The working tree opens the files that each release's own code has written. */
class ReleasedFilesTest {
  @TempDir Path files;

  static List<Release> releases() {
    return WorkingTree.releases();
  }

  static Stream<Release> releasesWithADataDirectory() {
    return releases().stream().filter(release -> Files.exists(release.files().resolve("data")));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void keyFilesKeepTheirPeerIds(Release release) throws IOException {
    Map<String, String> ids = copyFiles(release);
    assertThat(ids).hasSizeGreaterThanOrEqualTo(2 * KeyType.values().length);

    ids.forEach(
        (name, id) -> {
          Path file = files.resolve(name);
          Keys keys =
              name.endsWith(".encrypted")
                  ? Keys.encrypted(file, StoredFiles.PASSWORD.toCharArray())
                  : Keys.plain(file);
          assertThat(keys.load().peerId()).as(name).hasToString(id);
        });
  }

  @Test
  void aPeerStartsWithEverySettingOfTheNewestReleaseThatNeedsNoUpgradeStep() throws IOException {
    Release release = WorkingTree.RELEASE;
    var surface = new SettingsSurface();
    List<String> keys = new ArrayList<>(release.documented(surface));
    keys.removeAll(release.upgradeSteps().names());
    String settings =
        release.offered(surface).stream()
            .filter(line -> keys.contains(SettingsSurface.keyOf(line)))
            .collect(Collectors.joining("\n"));
    assertThat(settings).contains("kaiku.node.listen");

    try (Peer peer = Peer.builder().config(settings).listen("/memory/0").startBlocking()) {
      assertThat(peer.addresses()).isNotEmpty();
    }
  }

  @ParameterizedTest
  @MethodSource("releasesWithADataDirectory")
  void aPeerRejoinsItsPrivateNetworkWithoutASeed(Release release) throws IOException {
    Map<String, String> ids = copyFiles(release);

    // The remembered peer listens first, or the restarted peer would dial it in vain and back off.
    try (Peer other =
            member()
                .keyFile(files.resolve("ed25519.key"))
                .listen(StoredFiles.REMEMBERED_ADDRESS)
                .startBlocking();
        Peer peer = member().dataFolder(files.resolve("data")).dhtServer().startBlocking();
        Peer stranger = member().keyFile(files.resolve("ecdsa.key")).startBlocking()) {
      assertThat(peer.id()).hasToString(ids.get("data/key"));
      assertThat(peer.connect(other.id()).toCompletableFuture().join()).isEqualTo(other.id());
      assertThat(peer.peers().toCompletableFuture().join())
          .extracting(RemotePeer::id)
          .containsExactly(other.id());
      var refused = stranger.connect(peer.addresses().getFirst()).toCompletableFuture();
      assertThatThrownBy(refused::join).hasCauseInstanceOf(KaikuException.Unreachable.class);
    }
    assertThat(files.resolve("data")).isDirectoryNotContaining("glob:**.broken*");
  }

  private PeerBuilder member() {
    return Peer.builder()
        .networkKeyFile(files.resolve("network.key"))
        .membersFile(files.resolve("members"))
        .listen("/memory/0");
  }

  /** Copies a release's stored files. Returns the PeerId of each key file, by file name. */
  private Map<String, String> copyFiles(Release release) throws IOException {
    SourceTree.copyOwnerOnly(release.files(), files);
    Map<String, String> ids = new HashMap<>();
    for (String line : Files.readAllLines(files.resolve("peer-ids.txt"))) {
      ids.put(line.split(" ")[0], line.split(" ")[1]);
    }
    return ids;
  }
}
