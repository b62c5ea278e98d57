package io.kaiku.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.testing.Keys;
import io.kaiku.swarm.limits.RefusedException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MembershipFilesTest {
  private static final PeerId MEMBER = Keys.of(1).peerId();
  private static final PeerId RELAY = Keys.of(2).peerId();

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "UTF-8,      '\uFEFFMEMBER\r\n'",
    "UTF-16LE,   '\uFEFFMEMBER\r\n'",
    "ISO-8859-1, '# Zürich\nMEMBER # Zürich\n'",
    "UTF-8,      /ip4/127.0.0.1/tcp/4001/p2p/MEMBER",
    "UTF-8,      /ip4/127.0.0.1/tcp/4001/p2p/RELAY/p2p-circuit/p2p/MEMBER"
  })
  void readsMembers(Charset charset, String text) throws IOException {
    Membership membership = members(text, charset);

    assertThatCode(() -> membership.check(MEMBER)).doesNotThrowAnyException();
    assertThatThrownBy(() -> membership.check(RELAY)).isInstanceOf(RefusedException.class);
  }

  @ParameterizedTest
  @CsvSource({
    "/ip4/127.0.0.1/tcp/4001,                       does not end with /p2p/PEERID",
    "/ip4/127.0.0.1/tcp/4001/p2p/RELAY/p2p-circuit, does not end with /p2p/PEERID",
    "Zürich,                                        is not UTF-8"
  })
  void errorsNameTheLine(String line, String problem) {
    assertThatThrownBy(() -> members("MEMBER\n" + line, ISO_8859_1))
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContainingAll("line 2", problem);
  }

  @Test
  void readsABinaryNetworkKey() throws IOException {
    Path file = directory.resolve("swarm.key");
    Files.writeString(file, "/key/swarm/psk/1.0.0/\n/bin/\n" + "ÿ".repeat(32), ISO_8859_1);

    assertThat(read(file.toString(), "").keys().getFirst().encoded()).contains("ff".repeat(32));
  }

  @Test
  void aPeerKeyIsNotMistakenForAMisencodedNetworkKey() throws IOException {
    Path file = Files.write(directory.resolve("peer.key"), Keys.of(1).encoded().toArray());

    assertThatThrownBy(() -> read(file.toString(), ""))
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContaining("it contains the private key of a peer");
  }

  private Membership members(String text, Charset charset) throws IOException {
    String content = text.replace("MEMBER", MEMBER.toString()).replace("RELAY", RELAY.toString());
    return read("", Files.writeString(directory.resolve("members"), content, charset).toString());
  }

  private static Membership read(String keyFile, String membersFile) {
    return Membership.read(
        ConfigFactory.parseMap(Map.of("network-key-file", keyFile, "members-file", membersFile))
            .atPath("kaiku.node")
            .withFallback(ConfigFactory.defaultReference()));
  }
}
