package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the reload of a file by a peer of the home network with a start from that file. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class ReloadTest {
  private static final String LIMIT = "kaiku.swarm.limits.prefix.per-second";
  private static final String PROXY = "proxy.url = \"socks5://127.0.0.1:1\"";
  private static final String KEEPER = "durable.keep = [orders], node.data-folder = ${here}/data";

  private Path directory;
  private URLClassLoader host;
  private Peer peer;

  @BeforeAll
  void startPeer(@TempDir Path temporary) throws IOException {
    directory = temporary;
    host = new URLClassLoader(new URL[] {directory.toUri().toURL()}, getClass().getClassLoader());
    write("");
    peer = start();
  }

  @AfterAll
  void stopPeer() throws IOException {
    peer.close();
    host.close();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "durable.topic.max-age = 30",
        "durable.catalogue.await-group = on",
        "netty.security = [rot13]",
        "netty.sockets.backlog = -1",
        "mdns.enabled = on",
        "reach.port-mapping = on",
        "trust.home-service = \"no name\"",
        "node.listen = [\"/ip4/127.0.0.1/tcp/0/ws\"]",
        "dht { mode = client, protocol = /ipfs/kad/1.0.0 }",
        "node.members-file = missing",
        KEEPER + ", trust.home-service = billing",
        "durable.keep = [orders]",
        KEEPER + ", durable.jdbc.url = nonsense",
        "node.native-crypto = maybe",
        "trust.ticket = nonsense",
        "trust.ticket-file = missing",
        "trust.directory = missing",
        PROXY + ", mdns.enabled = on",
        PROXY + ", node.listen = [\"/ip4/0.0.0.0/tcp/0\"]",
        PROXY + ", node { listen = [], announce = [\"/ip4/127.0.0.1/tcp/1\"] }",
        "node.access = open, border.enabled = on, peers.data-centre = eu",
      })
  void aReloadRefusesWhatAStartRefusesAndAppliesNothing(String settings) throws IOException {
    write(settings + "\nswarm.limits.prefix.per-second = 3");

    Throwable atReload = catchThrowable(peer::reload);
    Throwable atStart = catchThrowable(() -> start().close());

    assertThat(atStart)
        .isInstanceOf(KaikuException.class)
        .hasMessageNotContaining("is not a setting");
    assertThat(atReload).isInstanceOf(KaikuException.Misconfigured.class);
    assertThat(atReload.getMessage()).contains(atStart.getMessage().split(";", 2)[0]);
    assertThat(peer.settings().get(LIMIT)).isNotEqualTo("3");
  }

  @ParameterizedTest
  @ValueSource(strings = {"node.network = other", KEEPER, PROXY + ", node.listen = []"})
  void aReloadAcceptsWhatAStartAcceptsAndCreatesNoFile(String settings) throws IOException {
    write(settings);
    long before = countFiles();

    assertThat(peer.reload()).isNotEmpty().doesNotContainValue(true);
    assertThat(countFiles()).isEqualTo(before);
    start().close();
  }

  @Test
  void aDamagedFileThatIsInUseNeitherBlocksNorHidesASetting() throws IOException {
    Path members = Files.writeString(directory.resolve("members"), peer.id().toString());
    String listed = "node.members-file = ${here}/members, ";
    write(listed);
    try (Peer member = start()) {
      Files.writeString(members, "no PeerId");

      write(listed + "swarm.limits.prefix.per-second = 3, ping.timeout = -1s");
      assertThat(catchThrowable(member::reload)).hasMessageContaining("kaiku.ping");
      assertThat(member.settings()).doesNotContainEntry(LIMIT, "3");

      write(listed + "swarm.limits.prefix.per-second = 3");
      assertThat(catchThrowable(member::reload)).hasMessageContaining("members-file");
      assertThat(member.settings()).containsEntry(LIMIT, "3");
    }
  }

  /** Only the files that a reload accepts need a start. */
  @Test
  @Tag("long")
  void noBadValueOfAnySettingPassesAReloadAndFailsAStart() throws IOException {
    var softly = new SoftAssertions();
    int accepted = 0;
    for (var setting : ConfigFactory.defaultReference().getConfig("kaiku").entrySet()) {
      for (String value : new String[] {"-1", "0", "\"a b\""}) {
        String line = KEEPER + ", " + setting.getKey() + " = " + value;
        // Such a value would name a directory outside the test, or a host to look up.
        if (!setting.getKey().matches(".*(data-folder|directory|home|servers)")) {
          write(line);
          if (catchThrowable(peer::reload) == null) {
            accepted++;
            softly.assertThatCode(() -> start().close()).as(line).doesNotThrowAnyException();
          }
        }
      }
    }
    softly.assertThat(accepted).isGreaterThan(50);
    softly.assertAll();
  }

  private long countFiles() throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      return files.count();
    }
  }

  private void write(String settings) throws IOException {
    Files.writeString(
        directory.resolve("application.conf"),
        String.format(
            Locale.ROOT,
            """
            here = "%s"
            kaiku { trust.home = ${here}, node.listen = ["/ip4/127.0.0.1/tcp/0"] }
            kaiku { %s }
            """,
            directory,
            settings));
    ConfigFactory.invalidateCaches();
  }

  private Peer start() {
    Thread thread = Thread.currentThread();
    ClassLoader original = thread.getContextClassLoader();
    thread.setContextClassLoader(host);
    try {
      return Peer.builder().startBlocking();
    } finally {
      thread.setContextClassLoader(original);
    }
  }
}
