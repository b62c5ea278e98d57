package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.KaikuException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MisspeltNamesTest {
  private final AssumedNames names =
      new AssumedNames(
          ConfigFactory.parseString(
              """
              durable.topics { Refunds.max-age = 90d, orders-eu.max-age = 90d }
              streams.topics { "audit.*".compression = off, "audit.open" {} }
              """));

  @ParameterizedTest
  @ValueSource(strings = {"refunds", "orders.eu", "orders_eu", "audit.logins"})
  void aTopicThatMissesItsSettingsIsRefusedEachTime(String topic) {
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThatThrownBy(() -> names.checkTopic(topic))
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContaining("do not apply to " + topic);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"Refunds", "orders-us", "audit.open", "news"})
  void otherTopicsAreAccepted(String topic) {
    assertThatCode(() -> names.checkTopic(topic)).doesNotThrowAnyException();
  }
}
