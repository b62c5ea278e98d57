package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DataCentreAcksTest {
  private final DataCentreAcks acks = new DataCentreAcks(200);
  private final TestNetworkStatus links = new TestNetworkStatus();
  private long nowMs = 1_000;

  DataCentreAcksTest() {
    links.dataCentres = Map.of("us", false, "ap", true);
  }

  private Map<String, Long> publish(String id) {
    return acks.onSent("t", Bytes.utf8(id), List.of(), links, nowMs);
  }

  private void acknowledge(long afterMs, String id) {
    nowMs += afterMs;
    assertThat(acks.onAck("t", Bytes.utf8(id), "us", nowMs)).isTrue();
  }

  @Test
  void waitsOnceForADataCentreThatNeverAcknowledges() {
    assertThat(publish("a")).isEqualTo(Map.of("us", 1_000L));
    nowMs += 1_000;
    assertThat(publish("b")).isEmpty();
  }

  @Test
  void skipsALateDataCentreUntilItKeepsUpAgain() {
    publish("a");
    acknowledge(20, "a");
    assertThat(publish("b")).isEqualTo(Map.of("us", 240L));
    acknowledge(700, "b");
    assertThat(publish("c")).isEmpty();
    acknowledge(700, "c");
    assertThat(publish("d")).isEmpty();
    acknowledge(20, "d");
    nowMs += 1_000;
    assertThat(publish("e")).isEqualTo(Map.of("us", 240L));
  }
}
