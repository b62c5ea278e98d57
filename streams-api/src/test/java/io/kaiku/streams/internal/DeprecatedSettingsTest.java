package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.config.DeprecatedSettings;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class DeprecatedSettingsTest {
  private final List<String> warnings = new ArrayList<>();

  @Test
  void aRenamedSettingSetsItsSuccessor() {
    Config settings = translate("kaiku.streams.publish.max-wait = 3s");

    assertThat(settings.getDuration("kaiku.streams.publish.max-block"))
        .isEqualTo(Duration.ofSeconds(3));
    assertThat(warnings)
        .containsExactly(
            "kaiku.streams.publish.max-wait is deprecated and is applied as"
                + " kaiku.streams.publish.max-block; set that instead");
  }

  @Test
  void anExplicitSuccessorWinsEvenWithItsDefaultValue() {
    Config settings = translate("kaiku.peers.network = old, kaiku.node.network = \"\"");

    assertThat(settings.getString("kaiku.node.network")).isEmpty();
    assertThat(warnings).singleElement().asString().contains("overridden by kaiku.node.network");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "swarm.limits.prefix.ip6",
        "swarm.limits.prefix.max-buckets",
        "gossipsub.limits.send.max-control-bytes",
        "gossipsub.limits.send.max-messages",
        "gossipsub.limits.send.max-rpc-bytes",
        "identify.push.all.burst",
        "identify.push.all.per-second",
        "identify.push.delay",
        "identify.push.own.burst",
        "identify.push.own.per-second",
        "identify.push.peer.burst",
        "identify.push.peer.per-second",
        "peers.announce",
        "peers.forget",
        "ping.max-waiting",
        "reach.observed.max-observations",
        "reach.observed.max-per-listener",
        "reach.observed.max-per-observer",
        "reach.observed.retention",
        "streams.publish.settle"
      })
  void aSettingWithoutASuccessorFailsTheStart(String key) {
    PeerBuilder builder = Peer.builder().listen().config("kaiku." + key + " = 1");

    assertThatThrownBy(() -> builder.startBlocking().close())
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(key.replaceFirst("(send|push)\\..*", "$1"));
  }

  @Test
  void prefixRulesBecomeTheLimitsPerAddress() {
    Config prefix =
        translate(
                """
                kaiku.swarm.limits.prefix {
                  ip4 = [
                    { length = 24, connections = 90, per-second = 9, burst = 9 }
                    { length = 32, connections = 5, per-second = 0.5, burst = 9 }
                  ]
                  networks += { prefix = "10.0.0.0/8", connections = 100 }
                }
                """)
            .getConfig("kaiku.swarm.limits.prefix");

    assertThat(prefix.getInt("connections")).isEqualTo(5);
    assertThat(prefix.getDouble("per-second")).isEqualTo(0.5);
    assertThat(prefix.getStringList("exempt"))
        .containsExactly("127.0.0.0/8", "::1/128", "10.0.0.0/8");
  }

  @Test
  void theDefaultsHaveNoDeprecatedSetting() {
    assertThat(translate("")).isEqualTo(DeprecatedSettings.strip(ConfigFactory.load()));
    assertThat(warnings).isEmpty();
  }

  @Test
  void aPeerUsesTheTranslatedValueAlsoAfterAReload() {
    try (Peer peer =
        Peer.builder().config("kaiku.peers.network = shop").listen("/memory/0").startBlocking()) {
      assertThat(peer.reload()).isEmpty();
      assertThat(peer.settings()).containsEntry("kaiku.node.network", "\"shop\"");
    }
  }

  @ParameterizedTest
  @MethodSource("aliases")
  void anAliasHasTheEffectOfItsSuccessor(String alias, String successor) {
    assertThat(translate(alias + " = 4711").getConfig("kaiku").entrySet())
        .isEqualTo(translate(successor + " = 4711").getConfig("kaiku").entrySet());
    assertThat(warnings).singleElement().asString().contains(alias, "applied as " + successor);
    assertThat(translate(alias + " = 1, " + successor + " = 2").getInt(successor)).isEqualTo(2);
  }

  @ParameterizedTest
  @MethodSource("aliases")
  void anAliasHasTheDefaultOfItsSuccessorOrNone(String alias, String successor) {
    Config defaults = ConfigFactory.defaultReference();

    assertThat(defaults.hasPath(successor)).isTrue();
    if (defaults.hasPath(alias)) {
      assertThat(defaults.getValue(alias)).isEqualTo(defaults.getValue(successor));
    }
  }

  @Test
  void aFileCanAppendToAndSubstituteAnOldKey() {
    Config settings =
        translate(
            """
            kaiku.swarm.limits.prefix.free += "10.0.0.0/8"
            kaiku.ping.deadline = ${kaiku.identify.deadline}
            """);

    assertThat(settings.getStringList("kaiku.swarm.limits.prefix.exempt"))
        .containsExactly("127.0.0.0/8", "::1/128", "10.0.0.0/8");
    assertThat(settings.getDuration("kaiku.ping.timeout")).hasSeconds(5);
  }

  @Test
  void aliasesApplyWithinANamedDht() {
    Config settings =
        translate(
            """
            kaiku.dht.more.lan { protocol = "/lan", paths = 3, deadline = 1s, k = 5 }
            kaiku.dht.instances.lan.k = 7
            """);

    assertThat(settings.getConfig("kaiku.dht.instances.lan"))
        .isEqualTo(
            ConfigFactory.parseString(
                "protocol = \"/lan\", disjoint-paths = 3, timeout = 1s, k = 7"));
  }

  @Test
  void theLaterBuilderCallWinsWhicheverKeyItUses() {
    Config old = ConfigFactory.parseString("kaiku.ping.deadline = 1s");
    Config current = ConfigFactory.parseString("kaiku.ping.timeout = 2s");

    assertThat(new ReloadableSettings(List.of(old, current)).effective())
        .containsEntry("kaiku.ping.timeout", "\"1s\"")
        .containsEntry("kaiku.ping.deadline", "\"1s\"");
    assertThat(new ReloadableSettings(List.of(current, old)).effective())
        .containsEntry("kaiku.ping.timeout", "\"2s\"")
        .containsEntry("kaiku.ping.deadline", "\"2s\"");
  }

  @Test
  void aReloadedFileOverridesDefaultsAndIsReportedUnderItsOwnKeys(@TempDir Path directory)
      throws IOException {
    Path file = Files.writeString(directory.resolve("application.conf"), "");
    Thread thread = Thread.currentThread();
    ClassLoader original = thread.getContextClassLoader();
    try (var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()}, original)) {
      thread.setContextClassLoader(loader);
      var settings = new ReloadableSettings(List.of());
      Files.writeString(file, "kaiku { ping.deadline = 7s, identify.timeout = 7s }");

      assertThat(settings.reload(unused -> {}))
          .containsOnlyKeys("kaiku.ping.deadline", "kaiku.identify.timeout");
    } finally {
      thread.setContextClassLoader(original);
    }
  }

  @Test
  void theLowLevelApiAcceptsOldKeys() {
    Config old = ConfigFactory.parseString("kaiku.node.identify-deadline = 3s");
    Config ping = ConfigFactory.defaultReference().getConfig("kaiku.ping");

    assertThat(PeerConfig.parse(old).identifyDeadline()).hasSeconds(3);
    for (String key : List.of("deadline", "timeout")) {
      Config own = ConfigFactory.parseString(key + " = 3s");
      assertThat(Requests.Bounds.parse(own.withFallback(ping), "own").deadlineMs()).isEqualTo(3000);
      assertThat(
              Requests.Bounds.parse(own.withFallback(ping.withOnlyPath("serve")), "own")
                  .deadlineMs())
          .isEqualTo(3000);
    }
  }

  static Stream<Arguments> aliases() {
    return DeprecatedSettings.table().stream()
        .filter(DeprecatedSettings.Entry::isAlias)
        .map(entry -> Arguments.of(entry.key(), entry.successors().getFirst()));
  }

  private Config translate(String settings) {
    Config all = ConfigFactory.parseString(settings).withFallback(ConfigFactory.load()).resolve();
    return DeprecatedSettings.translate(all, List.of(), warnings::add);
  }
}
