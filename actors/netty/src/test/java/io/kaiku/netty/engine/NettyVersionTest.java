package io.kaiku.netty.engine;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Real older versions are tested by {@code deploy/embedding/run}. */
class NettyVersionTest {

  @Test
  void acceptsTheVersionOfTheBuild() {
    assertThat(NettyVersion.isSupported()).isTrue();
    assertThat(NettyVersion.quicProblem()).isEmpty();
    assertThat(NettyVersion.warning()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"4.2.7.Final", "4.2.17.Final"})
  void warnsAboutAnOlderRelease(String version) {
    assertThat(NettyVersion.warning(version).orElseThrow()).contains(version, "<netty.version>");
  }

  @ParameterizedTest
  @NullSource
  @ValueSource(strings = {"4.2.18.Final", "4.2.100.Final", "5.0.0.Final", "1.0-SNAPSHOT", "4.2.1"})
  void ignoresTestedAndNewerReleasesAndTheVersionOfAShadedJar(String version) {
    assertThat(NettyVersion.warning(version)).isEmpty();
  }
}
