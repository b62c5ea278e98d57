package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EntrySizeTest {
  @ParameterizedTest
  @CsvSource({"0,480", "1,480", "2,960", "4,1920", "32,1920"})
  void anEntryIsSmallerThanHalfARegion(long regionMib, int entryKib) {
    assertThat(EntrySize.forRegion(regionMib << 20))
        .isEqualTo(entryKib << 10)
        .isLessThan(GroupLog.MAX_ENTRY_BYTES);
  }
}
