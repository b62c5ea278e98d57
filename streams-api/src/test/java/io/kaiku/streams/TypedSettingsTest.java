package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigSyntax;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Settings as people type and paste them. */
class TypedSettingsTest {
  private static PeerBuilder peer() {
    return Peer.builder().listen("/memory/0");
  }

  private static Config properties(String text) {
    return ConfigFactory.parseString(
        text, ConfigParseOptions.defaults().setSyntax(ConfigSyntax.PROPERTIES));
  }

  @ParameterizedTest
  @ValueSource(strings = {"eu ", "eu\t", "eu\u00a0", "\u200beu"})
  void invisibleCharactersAreNoPartOfAName(String label) {
    for (PeerBuilder builder :
        new PeerBuilder[] {
          peer().config(properties("kaiku.peers.data-centre=" + label)), peer().dataCentre(label)
        }) {
      try (Peer peer = builder.startBlocking()) {
        assertThat(peer.dataCentre(peer.id())).isEqualTo("eu");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "kaiku.peers.data-centre = 'eu'",
        "kaiku.peers.data-centre = “eu”",
        "kaiku.durable.catalogue.prefixes = ['a', 'b']"
      })
  void strayQuotesAreRefusedWithTheirPlace(String line) {
    assertThatThrownBy(peer().config("\n" + line)::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContainingAll("the quotes in " + line.split(" ", 2)[0], ": 2)");
  }

  @Test
  void onlyASwitchMayHaveAnyLetterCase() {
    Config typed = properties("kaiku.streams.overlay=False\nkaiku.peers.data-centre=NO");
    try (Peer peer = peer().config(typed).startBlocking()) {
      assertThat(peer.settings()).containsEntry("kaiku.streams.overlay", "\"false\"");
      assertThat(peer.dataCentre(peer.id())).isEqualTo("NO");
    }
  }

  @Test
  void textInThePlaceOfAListHasItsItems() {
    String key = "kaiku.durable.catalogue.prefixes";
    try (Peer one = peer().config(properties(key + "=billing.")).startBlocking();
        Peer two = peer().config(properties(key + "=a., b.")).startBlocking()) {
      assertThat(one.settings()).containsEntry(key, "[\"billing.\"]");
      assertThat(two.settings()).containsEntry(key, "[\"a.\",\"b.\"]");
    }
    assertThatThrownBy(peer().config(properties(key + "=[a.]"))::startBlocking)
        .hasMessageContainingAll(key, "without the brackets");
  }
}
