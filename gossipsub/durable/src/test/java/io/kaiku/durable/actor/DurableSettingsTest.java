package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DurableSettingsTest {
  private static final PeerId A = SimPeer.numbered(1);
  private static final PeerId B = SimPeer.numbered(2);
  private static final PeerId C = SimPeer.numbered(3);

  /** Parses settings in which $A, $B and $C stand for peers. */
  private static DurableSettings parse(String hocon) {
    String text =
        hocon.replace("$A", A.toString()).replace("$B", B.toString()).replace("$C", C.toString());
    return new DurableSettings(
        ConfigFactory.parseString(text)
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.durable")),
        Optional.empty());
  }

  private static ManifestSettings settingsOf(String hocon) {
    return parse(hocon).of("orders");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          keep = [orders]                                          | 0
          topic.keepers = [$A, $B, $C]                             | 3
          topic.keepers { 0 = $A, 1 = $B }                         | 2
          topic.keepers { eu = [$A, $B], us = [$C] }               | 3
          topic.keepers.eu = [$B], topics.orders.keepers.us = [$A] | 1
          """)
  void keepersAreListedInSeveralForms(String hocon, int keepers) {
    assertThat(settingsOf(hocon).keepers()).hasSize(keepers);
  }

  @Test
  void theOrderAndTheAddressesOfPeersDoNotChangeADefinition() {
    var plain = settingsOf("topic { keepers = [$A, $B], readers = [$B, $C] }");
    var other =
        settingsOf("topic { keepers = [\"/dns4/b/tcp/1/p2p/$B\", $A], readers = [$C, $B] }");

    assertThat(other.keepers()).containsExactlyEntriesOf(plain.keepers());
    assertThat(other.specOf("orders", TopicAccess.OPEN))
        .isEqualTo(plain.specOf("orders", TopicAccess.OPEN));
  }

  @Test
  void aPeerKeepsTheTopicsThatListIt() {
    DurableSettings settings =
        parse(
            "topics { a.keepers = [$A], b { keepers = [$B, $A] }, c.keepers = [$B],"
                + " d.max-age = 1h }");

    assertThat(settings.keptBy(A)).containsExactly("a", "b");
    assertThat(settings.keptBy(C)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          topic.order = publisher                    | can only be topic
          topic.keepers = [nobody]                   | kaiku.durable.topic.keepers
          topic.keepers = ["/dns4/b/tcp/1"]          | does not end in /p2p/
          topic.keepers { eu = [$A], us = [$A] }     | twice
          topic { keepers = [$A], copies = 2 }       | copies must be 1 to the number of keepers
          topic { keepers = [$A, $B], data-centres = 2 } | must be 1 to those of the keepers
          topic.copies = 0                           | auto or at least 1
          topic.max-age = 5m                         | at least 1h
          topic.when-full = drop                     | refuse or discard-oldest
          topics.orders.max-ages = 1d                | did you mean max-age?
          topics.eu.orders.max-age = 1d              | needs quotes
          keep = [orders.dead]                       | reserved for the dead letters
          directory = d, jdbc.url = u                | one store
          jdbc.url = "jdbc:postgresql:d?password=p"  | password-file
          """)
  void anInvalidSettingNamesItsCause(String hocon, String message) {
    assertThatThrownBy(() -> settingsOf(hocon))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource({"keep = [orders], 10000", "topic.delay-leases = off, 0"})
  void leasesAreDelayedUnlessThatIsTurnedOff(String hocon, long delayMs) {
    assertThat(settingsOf(hocon).leaseDelayMs()).isEqualTo(delayMs);
  }

  @Test
  void aTopicOnKafkaNamesTheMissingArtifact() {
    assertThatThrownBy(() -> parse("topics.a.kafka.partitions = 1"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage(
            "kaiku.durable.topics.a.kafka is set, but the artifact io.kaiku:kaiku-kafka is missing;"
                + " add it to the dependencies");
  }
}
