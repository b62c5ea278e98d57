package io.kaiku.durable.core.order;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Pins version 3 of the log by the hash of what its rules make of the commands in {@link
 * LogFormatVectors} and {@link SiteFormatVectors}. Never change the hashes once they are released.
 */
class LatestRulesVectors {
  @ParameterizedTest
  @CsvSource({
    "log-v1, east, 382303c7f32efdebacc7073685f7e3c0",
    "log-v2, eu, 15ca2a58e41f037206e965ea6d9e6b8d"
  })
  void pinnedCommandsGiveThePinnedRecordsAndTables(String vectors, String site, String hash)
      throws Exception {
    GroupPlan alone = GroupPlan.of(Batches.stream("", 1).author(), site);
    var log = new SequencerFixture(new Sequencer(new Roster(1, alone.keepers(), alone, true)));
    for (String line : Files.readAllLines(Path.of("src/test/resources", vectors, "entries.hex"))) {
      LogEntry old = LogEntry.decode(Bytes.fromHex(line));
      // The clock is set back at each entry, so that the stamps must be raised.
      long clockMs = old.clockMs() - 400_000L * log.log.size();
      var entry =
          new LogEntry(old.reign(), old.number(), clockMs, old.ageMs(), old.commands(), true);
      log.apply(LogEntry.decode(entry.encode()));
    }
    Bytes[] records = log.records.stream().map(KeptBatch::encoded).toArray(Bytes[]::new);

    assertThat(log.records).anyMatch(record -> record.stampMs() > record.timeMs());
    assertThat(Sha256.of(log.sequencer.encode().concat(records)).slice(0, 16).hex())
        .isEqualTo(hash);
  }
}
