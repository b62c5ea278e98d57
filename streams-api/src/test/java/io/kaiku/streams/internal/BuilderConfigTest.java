package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import org.junit.jupiter.api.Test;

class BuilderConfigTest {
  private final BuilderConfig config = new BuilderConfig();

  @Test
  void peerAppliesEveryCallWithOrWithoutThePrefix() {
    try (Peer peer =
        Peer.builder()
            .listen()
            .config("streams.publish.max-block = 1s, node.name = first")
            .config("kaiku.node.name = second")
            .startBlocking()) {
      assertThat(peer.settings())
          .containsEntry("kaiku.streams.publish.max-block", "\"1s\"")
          .containsEntry("kaiku.node.name", "\"second\"");
    }
  }

  @Test
  void misspelledSettingWithoutThePrefixIsRejectedWithASuggestion() {
    assertThatThrownBy(
            Peer.builder().listen().config("streams.publish.max-blok = 1s")::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("did you mean kaiku.streams.publish.max-block?");
  }

  @Test
  void textWithAKaikuSectionIsTakenAsItIs() {
    config.add("node = eu-1, kaiku.node.name = ${node}, streams.count = 7");

    assertThat(resolved().getObject("kaiku")).containsOnlyKeys("node");
    assertThat(resolved().getString("kaiku.node.name")).isEqualTo("eu-1");
  }

  @Test
  void valueNamedLikeASectionDoesNotReplaceIt() {
    config.add("kaiku.peers.data-centre = eu");
    config.add(ConfigFactory.parseString("peers = [a, b]"));

    assertThat(resolved().getString("kaiku.peers.data-centre")).isEqualTo("eu");
  }

  @Test
  void contentOfTheKaikuSectionIsAccepted() {
    config.add(ConfigFactory.parseString("node.name = a"));

    assertThat(resolved().getString("kaiku.node.name")).isEqualTo("a");
  }

  @Test
  void applicationKeepsItsOwnSectionsOfTheSameName() {
    config.add(ConfigFactory.parseString("kaiku.node.name = a, node.rack = 7"));

    assertThat(resolved().hasPath("kaiku.node.rack")).isFalse();
  }

  @Test
  void substitutionsReachAcrossCalls() {
    config.add("region = eu, node.name = ${region}-1");
    config.add("kaiku.node.network = ${region}");

    assertThat(resolved().getString("kaiku.node.name")).isEqualTo("eu-1");
    assertThat(resolved().getString("kaiku.node.network")).isEqualTo("eu");
    assertThat(resolved().hasPath("kaiku.region")).isFalse();
  }

  private Config resolved() {
    return config.sources().stream().reduce(Config::withFallback).orElseThrow().resolve();
  }
}
