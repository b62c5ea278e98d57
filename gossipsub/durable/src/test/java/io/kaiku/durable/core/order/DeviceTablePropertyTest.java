package io.kaiku.durable.core.order;

import static io.kaiku.durable.core.order.SequencerFixture.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class DeviceTablePropertyTest {
  private static boolean isDuplicate(SequencerFixture log, String device, int outbox, String id) {
    return ((Ruling.Stored) log.publish(log.sealFor(device, outbox, log.writer(TOPIC), id), 0))
        .receipt()
        .isDuplicate(0);
  }

  /** Leaves sleep beyond the window, and lose events and confirmations. */
  @Test
  void eachEventOfALeafIsStoredOnceAndTheTablesFollowFromTheRecords() {
    SeedRunner.each(
        20,
        seed -> {
          var random = new SplittableRandom(seed);
          var log = new SequencerFixture();
          Map<String, List<String>> outboxes = new HashMap<>();
          Set<String> stored = new HashSet<>();
          int repeats = 0;
          for (int sync = 0; sync < 60; sync++) {
            String device = "leaf" + random.nextInt(3);
            List<String> outbox = outboxes.computeIfAbsent(device, same -> new ArrayList<>());
            for (int left = random.nextInt(4); left > 0; left--) {
              outbox.add(sync + "/" + left);
            }
            int size = outbox.size();
            for (String id :
                List.copyOf(outbox)
                    .subList(0, random.nextInt(4) == 0 ? random.nextInt(size + 1) : size)) {
              boolean isRepeat = !stored.add(id);
              repeats += isRepeat ? 1 : 0;
              assertThat(isDuplicate(log, device, size, id)).as(id).isEqualTo(isRepeat);
              if (random.nextInt(3) > 0) {
                outbox.remove(id);
              }
            }
            log.pass(2 * SequencerFixture.WINDOW_MS);
            log.apply(new LogCommand.Checkpoint());
          }
          Sequencer rebuilt = new SequencerFixture().sequencer;
          log.records.forEach(rebuilt::replay);

          assertThat(repeats).isPositive();
          assertThat(List.of(rebuilt, Sequencer.decode(log.sequencer.encode())))
              .allMatch(
                  other ->
                      other
                          .tablesOf(TOPIC)
                          .devices
                          .toWire()
                          .equals(log.sequencer.tablesOf(TOPIC).devices.toWire()));
        });
  }

  @Test
  void aDeviceIsForgottenAfterAMonthOfSilence() {
    var log = new SequencerFixture();
    assertThat(isDuplicate(log, "leaf", 1, "a")).isFalse();
    log.pass(DeviceTable.MEMORY_MS);
    log.apply(new LogCommand.Checkpoint());
    assertThat(isDuplicate(log, "leaf", 1, "a")).isTrue();

    log.pass(DeviceTable.MEMORY_MS + 1);
    log.apply(new LogCommand.Checkpoint());

    assertThat(log.sequencer.tablesOf(TOPIC).devices.bytes()).isZero();
  }

  @Test
  void theLongestSilentDevicesMakeRoom() {
    var table = new DeviceTable();
    for (int device = 0; device < 100; device++) {
      table.add(new DeviceTable.Sender(device, 1), 7, device);
    }
    table.expire(100, table.bytes() / 2);

    assertThat(table.contains(new DeviceTable.Sender(49, 1), 7)).isFalse();
    assertThat(table.contains(new DeviceTable.Sender(50, 1), 7)).isTrue();
  }
}
