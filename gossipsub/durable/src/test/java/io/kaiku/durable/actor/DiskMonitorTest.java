package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import io.kaiku.durable.core.store.Batches;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskMonitorTest {
  @Test
  void warnsFromEightyPercentWithoutRepeatingItself() throws IOException {
    try (var files =
        Jimfs.newFileSystem(
            Configuration.unix().toBuilder().setBlockSize(1).setMaxSize(100).build())) {
      var monitor = new DiskMonitor(files.getPath("/"), Batches.stream("orders", 1).author());
      List<Integer> warned = new ArrayList<>();

      for (int percent : new int[] {79, 80, 79, 81, 90, 90, 50, 82}) {
        Files.write(files.getPath("events"), new byte[percent]);
        if (monitor.sample()) {
          warned.add(percent);
        }
      }

      monitor.close();
      assertThat(warned).containsExactly(80, 90, 82);
    }
  }
}
