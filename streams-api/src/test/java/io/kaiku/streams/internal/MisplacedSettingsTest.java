package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.CapturedLog;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Isolated // other tests log to the same loggers
class MisplacedSettingsTest {
  private static final String MAX_BLOCK = "kaiku.streams.publish.max-block";

  @AutoClose
  private final CapturedLog log = new CapturedLog(Level.WARN, "io.kaiku.streams.internal");

  private final BuilderConfig builder = new BuilderConfig();
  @TempDir private Path directory;

  @Test
  void textWithoutThePrefixApplies() {
    builder.add("streams.publish.max-block = 1s");

    assertThat(load().getString(MAX_BLOCK)).isEqualTo("1s");
    assertThat(warnings()).isEmpty();
  }

  @Test
  void aKeyWithoutThePrefixIsReportedBesideASubstitution() {
    builder.add(MAX_BLOCK + " = 2s");
    builder.add("site = eu, kaiku.node.name = ${site}, streams.publish.max-block = 1s");

    assertThat(load().getString(MAX_BLOCK)).isEqualTo("2s");
    assertThat(warnings()).singleElement().asString().contains("ignores [streams]");
  }

  @ParameterizedTest
  @CsvSource({
    "streams.publish.max-block = 1s, " + MAX_BLOCK,
    "Kaiku.streams.publish.max-block = 1s, " + MAX_BLOCK,
    "kaiku.kaiku.streams.publish.max-block = 1s, " + MAX_BLOCK,
    "\"kaiku.streams.publish.max-block\" = 1s, " + MAX_BLOCK,
    "durable.topics.orders.publishers = [a], kaiku.durable.topics.orders.publishers"
  })
  void aSettingThatHasNoEffectFailsTheStart(String text, String meant) {
    assertThatThrownBy(() -> loadWith("application.conf", text))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("write " + meant);

    builder.add(ConfigFactory.parseString("kaiku.node.name = a\n" + text));
    assertThatThrownBy(this::load).hasMessageContaining("write " + meant);
  }

  @Test
  void textWithAKeyOfNoSectionFailsTheStart() {
    builder.add("node.name = a, network = shop");

    assertThatThrownBy(this::load)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("[network]");
  }

  @Test
  void anApplicationMayUseAKeyOfKaikuIfItAlsoStatesKaikusValue() throws IOException {
    Config all =
        loadWith("application.conf", "services.timeout = 3s, kaiku.services.timeout = 10s");

    assertThat(all.getString("kaiku.services.timeout")).isEqualTo("10s");
    assertThat(warnings()).isEmpty();
  }

  @Test
  void anApplicationMayUseAKeyOfKaikuInASectionOfItsOwn() throws IOException {
    Config all = loadWith("application.conf", "services { timeout = 3s, billing = localhost }");

    assertThat(all.getString("kaiku.services.timeout")).isEqualTo("10s");
    assertThat(warnings()).singleElement().asString().contains("write kaiku.services.timeout");
  }

  @Test
  void sectionsOfTheApplicationAndTheContentOfKaikusAreNotReported() throws IOException {
    builder.add(ConfigFactory.parseString("streams.publish.max-block = 1s"));

    var unused =
        loadWith(
            "application.conf",
            "node { rack = 7, name = a }, kaiku.node.name = ${node.name}, kafka.streams.topics.in ="
                + " a");

    assertThat(warnings()).isEmpty();
  }

  @Test
  void theDefaultsOfAnApplicationMayReferToItsOtherSections() throws IOException {
    assertThat(
            loadWith("reference.conf", "shop.site = eu, kaiku.shop.site = ${shop.site}")
                .getString("kaiku.shop.site"))
        .isEqualTo("eu");
  }

  @Test
  void theFirstPropertyAfterAByteOrderMarkApplies() throws IOException {
    Config all = loadWith("application.properties", "\uFEFF" + MAX_BLOCK + "=1s");

    assertThat(all.getString(MAX_BLOCK)).isEqualTo("1s");
    assertThat(warnings()).isEmpty();
  }

  private Config load() {
    return new ReloadableSettings(builder.sources()).initial();
  }

  private Config loadWith(String resource, String text) throws IOException {
    Files.writeString(directory.resolve(resource), text);
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    try (var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()}, before)) {
      thread.setContextClassLoader(loader);
      return load();
    } finally {
      thread.setContextClassLoader(before);
    }
  }

  private List<String> warnings() {
    return log.lines();
  }
}
