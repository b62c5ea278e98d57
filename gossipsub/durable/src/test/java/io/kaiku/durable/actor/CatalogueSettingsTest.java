package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CatalogueSettingsTest {
  private static final PeerId A = SimPeer.numbered(1);
  private static final PeerId B = SimPeer.numbered(2);
  private static final PeerId C = SimPeer.numbered(3);

  private static DurableSettings parse(String hocon) {
    return new DurableSettings(
        ConfigFactory.parseString(hocon)
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.durable")),
        Optional.empty());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "topic.order = key",
        "topic.deduplication-window = 8d",
        "topics.a.deduplication-window = -1s",
        "catalogue.managers = everybody",
        "catalogue.managers = [nobody]",
        "catalogue.prefixes = [\"\"]"
      })
  void anInvalidSettingIsNamed(String hocon) {
    assertThatThrownBy(() -> parse(hocon))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("kaiku.durable." + hocon.substring(0, hocon.indexOf(' ')));
  }

  @Test
  void theFellowsOfAKeeperComeFromTheListsThatApplyToIt() {
    String lists = "topic.keepers = [" + C + "], topics.a.keepers = " + List.of(A, B);

    assertThat(parse(lists).fellowsOf(A)).containsExactly(B);
    assertThat(parse(lists + ", catalogue.enabled = on").fellowsOf(A)).containsExactly(C, B);
  }

  @Test
  void theLogOfAGroupLiesBesideTheStore() {
    assertThat(parse("directory = store/").groupLog)
        .contains(Path.of("store-group-log").toAbsolutePath());
    assertThat(parse("").groupLog).isEmpty();
  }

  @Test
  void aListForTheNameIsALimitEvenIfItEqualsTheDefault() {
    String list = List.of(A).toString();
    var lists =
        new TopicLists(
            parse("topic.readers = " + list + ", topics.a.readers = " + list), List.of());
    var own = new Manifest.Access(null, List.of(A, B), null);

    assertThat(lists.declaredFor("a").restrict(own).readers()).containsExactly(A);
    assertThat(lists.declaredFor("b").restrict(own).readers()).containsExactlyInAnyOrder(A, B);
  }

  @Test
  void aListThatIsTooLongClosesATopicOfTheCatalogue() {
    TopicAccess tooLong =
        TopicAccess.OPEN.withSubscribers(
            IntStream.rangeClosed(0, Manifest.MAX_ALLOWED)
                .mapToObj(SimPeer::numbered)
                .collect(Collectors.toSet()));
    var lists = new TopicLists(parse(""), List.of());
    lists.configure("a", tooLong);
    lists.declare("b", tooLong);
    var closed = new Manifest.Access(List.of(), List.of(), null);

    assertThat(lists.declaredFor("a").restrict(Manifest.Access.OPEN)).isEqualTo(closed);
    assertThat(lists.declaredFor("b").lists()).isEqualTo(closed);
  }

  @Test
  void aDefaultListIsAFallbackAndAListForTheNameIsALimit() {
    var settings =
        new SettingsAccess(
            new Manifest.Access(List.of(A), null, List.of(A)),
            new Manifest.Access(List.of(A), List.of(A, B), List.of(A)));

    assertThat(settings.restrict(new Manifest.Access(List.of(C), List.of(B, C), null)))
        .isEqualTo(new Manifest.Access(List.of(C), List.of(B), List.of(A)));
  }

  @ParameterizedTest
  @CsvSource({
    "/ip4/127.0.0.1/tcp/1, /ip4/127.0.0.1/tcp/2, true",
    "/ip4/192.0.2.1/tcp/1, /ip4/192.0.2.1/tcp/2, true",
    "/ip4/0.0.0.0/udp/1/quic-v1, /ip4/127.0.0.1/udp/2/quic-v1, true",
    "/ip4/192.0.2.1/tcp/1, /ip4/192.0.2.2/tcp/2, false",
    "/ip4/192.0.2.1/tcp/1, /ip4/127.0.0.6/tcp/2, false",
    "/ip4/127.0.0.1/tcp/1/ws, /ip4/127.0.0.1/tcp/2/ws, false",
    "/ip4/127.0.0.1/udp/1/quic-v1, /ip4/127.0.0.1/udp/2/quic-v1/webtransport, false",
    "/ip4/127.0.0.1/tcp/1, /ip4/127.0.0.1/tcp/2/p2p-circuit, false"
  })
  void onlyADirectConnectionWithinTheHostIsLocal(String local, String remote, boolean isLocal) {
    assertThat(Managers.isLocal(Multiaddr.of(local), Multiaddr.of(remote))).isEqualTo(isLocal);
  }
}
