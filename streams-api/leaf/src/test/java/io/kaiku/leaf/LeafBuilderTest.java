package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Mistakes that a leaf reports without sending a packet. */
class LeafBuilderTest {
  private static final String PEER = "/p2p/" + Identity.ed25519(Bytes.wrap(new byte[32])).peerId();
  private static final String ADDRESS = "/ip4/127.0.0.1/tcp/4001" + PEER;

  @TempDir private Path directory;

  @Test
  void aServerNeedsTcpAndAPeerId() {
    for (String address :
        List.of(
            "",
            "example.org:4001",
            "/ip4/127.0.0.1/tcp/4001",
            "/ip4/127.0.0.1/udp/4001/quic-v1" + PEER,
            "/ip4/127.0.0.1/tcp/4001/ws" + PEER,
            "/dnsaddr/example.org" + PEER)) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> builder().gateways(address))
          .withMessageContaining("as `kaiku node` prints it");
    }
    assertThatIllegalArgumentException().isThrownBy(() -> builder().gateways(ADDRESS, ADDRESS));
    assertThatIllegalStateException().isThrownBy(Leaf.builder(directory)::open);
  }

  @Test
  void otherInvalidArgumentsAreRefused() {
    LeafBuilder builder = builder().postbox("notes", event -> {});
    List<Runnable> mistakes =
        List.of(
            () -> builder.postbox("notes", event -> {}),
            () -> builder.postbox("other.postbox", event -> {}),
            () -> builder.subscribe("other.postbox", event -> {}),
            () -> builder.subscribe("", event -> {}),
            () -> builder.network("n".repeat(65)),
            () -> builder.timeout(Duration.ZERO),
            () -> builder.timeout(Duration.ofSeconds(Long.MAX_VALUE)),
            () -> builder.outboxLimit(100));
    mistakes.forEach(mistake -> assertThatIllegalArgumentException().isThrownBy(mistake::run));
  }

  @Test
  void theDirectoryIsLockedAndKeepsTheIdentityPrivate() throws IOException {
    Leaf first = builder().open();
    assertThatIOException().isThrownBy(builder()::open).withMessageContaining("is in use");
    first.close();
    first.close();
    assertThatIllegalStateException().isThrownBy(() -> first.publish("readings", "21.5"));
    assertThatIllegalStateException().isThrownBy(first::sync);

    Path key = directory.resolve("key");
    assertThat(Files.getPosixFilePermissions(key))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    try (Leaf second = builder().open()) {
      assertThat(second.id()).isEqualTo(first.id());
    }
    Files.writeString(key, "not a key");
    assertThatIOException().isThrownBy(builder()::open).withMessageContaining("no valid");
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
    assertThatIOException().isThrownBy(builder()::open).withMessageContaining("chmod 600");
    assertThatIOException()
        .isThrownBy(builder().networkKeyFile(directory.resolve("missing"))::open)
        .withMessageContaining("missing is unusable: no such file");
  }

  @Test
  void aTextThatWouldChangeIsNotStored() throws IOException {
    try (Leaf leaf = builder().open()) {
      assertThatIllegalArgumentException().isThrownBy(() -> leaf.publish("a", "", "\uD83D"));
      assertThatIllegalArgumentException().isThrownBy(() -> leaf.publish("a", "\uD83D", "b"));
      assertThat(leaf.pending()).isZero();
    }
  }

  @Test
  void aDamagedEventIsReportedOnce() throws IOException {
    try (Leaf leaf = builder().open()) {
      leaf.publish("readings", "21.5");
      Files.writeString(directory.resolve("outbox/1"), "worn-out flash");
      assertThatIOException().isThrownBy(leaf::sync).withMessageContaining("1 events were damaged");
      leaf.sync();
    }
  }

  private LeafBuilder builder() {
    return Leaf.builder(directory).gateways(ADDRESS);
  }
}
