package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.testing.Keys;
import io.kaiku.swarm.limits.RefusedException;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MembershipTest {
  private static final PeerId ALICE = Keys.of(1).peerId();
  private static final PeerId BOB = Keys.of(2).peerId();
  private static final NetworkKey OLD = NetworkKey.generate(new SplittableRandom(1));
  private static final NetworkKey NEW = NetworkKey.generate(new SplittableRandom(2));

  @TempDir private Path directory;

  @Test
  void withoutFilesAnyPeerMayJoin() throws RefusedException {
    Membership open = read("", "");

    open.check(ALICE);
    assertThat(open.isOpen()).isTrue();
    assertThat(open.keys()).isEmpty();
  }

  @Test
  void onlyListedPeersMayJoin() throws Exception {
    Membership membership = read("", write("members", "# eu\n" + ALICE + " # eu-1\n\n"));

    membership.check(ALICE);
    assertThat(membership.isOpen()).isFalse();
    assertThatThrownBy(() -> membership.check(BOB))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining(BOB + " is not in the file of kaiku.node.members-file");
  }

  /** QUIC does not support pre-shared keys, so only a member list can protect it. */
  @Test
  void quicWithANetworkKeyNeedsAMemberList() throws Exception {
    Multiaddr quic = Multiaddr.of("/ip4/192.0.2.1/udp/4001/quic-v1");
    String keyFile = write("keys", OLD.encoded());

    read("", "").check(quic);
    read(keyFile, write("members", ALICE.toString())).check(quic);
    read(keyFile, "").check(Multiaddr.of("/ip4/192.0.2.1/tcp/4001"));
    assertThatThrownBy(() -> read(keyFile, "").check(quic))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("kaiku.node.members-file");
  }

  @Test
  void webRtcWithANetworkKeyNeedsAMemberList() throws Exception {
    Multiaddr webRtc = Multiaddr.of("/ip4/192.0.2.1/udp/4003/webrtc-direct");
    String keyFile = write("keys", OLD.encoded());

    read("", "").check(webRtc);
    read(keyFile, write("members", ALICE.toString())).check(webRtc);
    assertThatThrownBy(() -> read(keyFile, "").check(webRtc))
        .isInstanceOf(RefusedException.class)
        .hasMessageContainingAll("WebRTC cannot be protected", "kaiku.node.members-file");
  }

  @Test
  void changeAppliesAfterTwoPollsWithTheSameContent() throws Exception {
    Membership membership = read(write("keys", OLD.encoded()), write("members", ALICE.toString()));

    write("keys", NEW.encoded() + OLD.encoded());
    write("members", BOB.toString());
    assertThat(membership.poll(List.of())).isTrue();
    assertThat(membership.keys()).containsExactly(OLD);
    membership.check(ALICE);

    membership.poll(List.of());
    assertThat(membership.keys()).containsExactly(NEW, OLD);
    membership.check(BOB);
    assertThatThrownBy(() -> membership.check(ALICE)).isInstanceOf(RefusedException.class);
  }

  @Test
  void invalidFileKeepsThePreviousMembers() throws Exception {
    Membership membership = read("", write("members", ALICE.toString()));

    for (String text : List.of("", "# nobody", "12D3KooWnonsense")) {
      write("members", text);
      membership.poll(List.of());
      membership.poll(List.of());
      assertThatThrownBy(() -> membership.reload(List.of()))
          .isInstanceOf(UnusableFileException.class);
      membership.check(ALICE);
    }
    Files.delete(directory.resolve("members"));
    membership.poll(List.of());
    membership.check(ALICE);

    write("members", BOB.toString());
    membership.reload(List.of());
    membership.check(BOB);
  }

  @ParameterizedTest
  @CsvSource({
    "network-key-file, missing, there is no file, kaiku key network",
    "network-key-file, nonsense, a network key has three lines, kaiku key network",
    "members-file, missing, there is no file, one per line",
    "members-file, nonsense, cannot be used, one per line"
  })
  void unusableFileIsRejectedWithARemedy(String key, String file, String problem, String remedy)
      throws IOException {
    write("nonsense", "nonsense");
    String path = directory.resolve(file).toString();

    assertThatThrownBy(
            () -> PeerConfig.parse(ConfigFactory.parseMap(Map.of("kaiku.node." + key, path))))
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContaining("kaiku.node." + key)
        .hasMessageContaining(path)
        .hasMessageContaining(problem)
        .hasMessageContaining(remedy);
  }

  private static Membership read(String keyFile, String membersFile) {
    return Membership.read(
        ConfigFactory.parseMap(Map.of("network-key-file", keyFile, "members-file", membersFile))
            .atPath("kaiku.node")
            .withFallback(ConfigFactory.defaultReference()));
  }

  private String write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text).toString();
  }
}
