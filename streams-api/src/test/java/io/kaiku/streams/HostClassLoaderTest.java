package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts peers under the context class loaders and configuration files of host applications. */
class HostClassLoaderTest {
  private final Thread thread = Thread.currentThread();
  private final ClassLoader original = thread.getContextClassLoader();

  @TempDir Path directory;

  @AfterEach
  void restoreContextClassLoader() {
    thread.setContextClassLoader(original);
  }

  @Test
  void startsOnAThreadWhoseClassLoaderCannotSeeKaiku() {
    thread.setContextClassLoader(ClassLoader.getPlatformClassLoader());

    try (Peer peer = Peer.builder().listen().startBlocking()) {
      assertThat(thread.getContextClassLoader()).isSameAs(ClassLoader.getPlatformClassLoader());
      assertThat(peer.settings()).containsKey("kaiku.node.name");
      assertThat(peer.reload()).isEmpty();
    }
  }

  @Test
  void readsTheHostsConfigurationButDoesNotJoinItsCluster() throws IOException {
    try (URLClassLoader host =
        withApplicationConf(
            """
            kaiku.node.name = hosted
            pekko.actor.provider = cluster
            pekko.extensions = ["com.example.HostExtension"]
            pekko.coordinated-shutdown.exit-jvm = on
            pekko.actor.default-dispatcher.throughput = 7
            """)) {
      thread.setContextClassLoader(host);

      try (Peer peer = Peer.builder().listen().startBlocking()) {
        assertThat(peer.settings()).containsEntry("kaiku.node.name", "\"hosted\"");
        Config pekko = peer.system().settings().config().getConfig("pekko");
        assertThat(pekko.getString("actor.provider")).isEqualTo("local");
        assertThat(pekko.getStringList("extensions")).isEmpty();
        assertThat(pekko.getBoolean("coordinated-shutdown.exit-jvm")).isFalse();
        assertThat(pekko.getInt("actor.default-dispatcher.throughput")).isEqualTo(7);
      }
    }
  }

  @Test
  void failureOfTheActorSystemFailsTheStageWithItsCause() throws IOException {
    try (URLClassLoader host = withApplicationConf("pekko.scheduler.implementation = no.Such")) {
      thread.setContextClassLoader(host);

      assertThat(Peer.builder().listen().start().toCompletableFuture().exceptionNow())
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContaining("no.Such")
          .hasMessageNotContaining("correct the setting");
    }
  }

  @Test
  void unmergedReferenceFilesAreNamedAsTheCause() {
    thread.setContextClassLoader(
        new ClassLoader(original) {
          @Override
          public Enumeration<URL> getResources(String name) throws IOException {
            return name.equals("reference.conf")
                ? Collections.enumeration(List.of(getResource(name)))
                : super.getResources(name);
          }
        });

    assertThatThrownBy(Peer.builder().listen()::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContainingAll("shaded jar", "AppendingTransformer")
        .hasCauseInstanceOf(ConfigException.class);
  }

  private URLClassLoader withApplicationConf(String hocon) throws IOException {
    Files.writeString(directory.resolve("application.conf"), hocon);
    return new URLClassLoader(new URL[] {directory.toUri().toURL()}, original);
  }
}
