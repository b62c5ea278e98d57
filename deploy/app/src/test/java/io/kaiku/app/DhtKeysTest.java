package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@code kaiku dht} parses keys. */
@Tag("long")
class DhtKeysTest {
  private static final Identity OWNER = Identity.generate(KeyType.ED25519, new SplittableRandom(1));

  @AutoClose private static Peer server;

  @BeforeAll
  static void start() {
    server =
        Peer.builder()
            .listen(KaikuProcess.LOOPBACK)
            .dhtServer()
            .openNamespaces(List.of("ipns"))
            .startBlocking();
  }

  @Test
  void aPublicKeyIsStoredAndFetchedByAnyFormOfItsPeerId(@TempDir Path directory)
      throws IOException {
    Bytes publicKey = OWNER.publicKey().encoded();
    Path in = Files.write(directory.resolve("in"), publicKey.toArray());
    Path out = directory.resolve("out");

    assertThat(dht("put", "/pk/" + OWNER.peerId(), "--file", in.toString()).exitCode()).isZero();
    assertThat(dht("get", "/pk/" + OWNER.peerId().toCid(), "--output", out.toString()).exitCode())
        .isZero();

    assertThat(out).hasSameBinaryContentAs(in);
  }

  @Test
  void anIpnsNameTakesOnlyRecordsUnlessItIsLiteral() {
    String key = "/ipns/" + OWNER.peerId();

    var rejected = dht("put", key, "text");

    assertThat(rejected.exitCode()).isEqualTo(2);
    assertThat(rejected.stderr()).contains("IPNS record");
    assertThat(dht("put", key, "text", "--literal").exitCode()).isZero();
  }

  @Test
  void aMistypedPeerIdIsAUsageError() {
    var rejected = dht("get", "/pk/12D3KooW");

    assertThat(rejected.exitCode()).isEqualTo(2);
    assertThat(rejected.stderr()).contains("12D3KooW is not a valid PeerId");
  }

  @Test
  void aMistypedCidOrIpnsNameIsAUsageError() {
    for (var rejected :
        List.of(dht("find-providers", "Qm" + "0".repeat(44)), dht("get", "/ipns/k51"))) {
      assertThat(rejected.exitCode()).isEqualTo(2);
      assertThat(rejected.stderr()).contains("--literal");
    }
  }

  private static KaikuProcess dht(String... arguments) {
    String seed = server.addresses().getFirst().toString();
    return KaikuProcess.run(
        Stream.of(List.of("dht"), List.of(arguments), List.of("--seed", seed))
            .flatMap(List::stream)
            .toArray(String[]::new));
  }
}
