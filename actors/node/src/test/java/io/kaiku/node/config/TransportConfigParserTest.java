package io.kaiku.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import org.junit.jupiter.api.Test;

class TransportConfigParserTest {

  /** The transports' tests use the defaults in Java, because they cannot see reference.conf. */
  @Test
  void theDefaultsInJavaAreThoseOfTheReferenceConfiguration() {
    Config netty =
        ConfigFactory.parseString("substreams.max-buffered-bytes = 128 MiB")
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.netty"));

    assertThat(TransportConfigParser.transports(netty)).isEqualTo(NettyConfig.defaults());
    assertThat(TransportConfigParser.names(netty)).isEqualTo(DnsConfig.defaults());
  }
}
