package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.nio.ByteBuffer;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One publisher sends the events 0, 2 and 4, and another 1, 3 and 5, from 3 s to 5.5 s. */
class StreamAuditTest {
  private static final Scenario SCENARIO =
      new Scenario(
          "",
          ScenarioOptions.read("streams", "publishers = 2, messages = 6, rate = 2, sizes = [4]"),
          1);

  @ParameterizedTest
  @CsvSource({
    "0, false, 1 0 2 4 3 5, ''",
    "0, false, 0 1 2 3 4, lost",
    "0, false, 0 1 2 3 2 4 5, duplicated",
    "0, false, 0 1 4 3 2 5, reordered",
    "0, false, 0 1 2 3 4 5 6, invented",
    "4200, false, 3 4 5, ''",
    "4200, false, 2 3 4 5, ''",
    "4200, false, 4 5, lost",
    "0, true, 0 1 2, ''",
    "0, true, 0 1 4, lost"
  })
  void judgesAHistory(long joinedMs, boolean crashes, String events, String fault) {
    var counters = new ScenarioCounters();
    var audit = new StreamAudit(SCENARIO, counters);
    var history = audit.subscribe(1_000 * joinedMs);
    for (String event : events.split(" ")) {
      audit.onDelivered(
          history, Bytes.wrap(ByteBuffer.allocate(4).putInt(Integer.parseInt(event)).array()));
    }
    if (crashes) {
      audit.onCrashed(history);
    } else {
      audit.onFinished(history);
    }

    var report = new ScenarioReport(SCENARIO, counters);
    assertThat(
            report.streamFaults().entrySet().stream()
                .map(kind -> kind.getKey().repeat(kind.getValue().intValue()))
                .collect(Collectors.joining()))
        .isEqualTo(fault);
    assertThat(report.passed()).isEqualTo(fault.isEmpty());
  }
}
