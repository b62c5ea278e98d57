package io.kaiku.app.admin;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.HotSpotDiagnosticMXBean.ThreadDumpFormat;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.VersionProvider;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.util.List;

/**
 * Collects this process's settings, recent log lines and a thread dump for a support bundle. The
 * result needs the admin token, but still contains no secrets.
 */
final class ProcessDiagnostics {
  /**
   * Matches the JVM options that are safe to report. System properties and {@code -XX:On…} commands
   * may contain secrets.
   */
  private static final String SAFE_JVM_OPTION = "-X(?!X:On).*";

  private ProcessDiagnostics() {}

  static JsonFields collect(List<String> settings) {
    var runtime = Runtime.getRuntime();
    return JsonFields.document()
        .put("version", new VersionProvider().getVersion()[0])
        .put("jvm", System.getProperty("java.vm.name") + " " + Runtime.version())
        .put("os", System.getProperty("os.name") + " " + System.getProperty("os.version"))
        .put("processors", runtime.availableProcessors())
        .put("maxHeapBytes", runtime.maxMemory())
        .put("usedHeapBytes", runtime.totalMemory() - runtime.freeMemory())
        .put(
            "jvmOptions",
            ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(option -> option.matches(SAFE_JVM_OPTION))
                .toList())
        .put("settings", settings)
        .put("log", Logging.recentLines())
        .put("threads", threadDump());
  }

  /**
   * Returns a thread dump that includes virtual threads. The JVM can write such a dump only to a
   * file.
   */
  private static List<String> threadDump() {
    try {
      var directory = Files.createTempDirectory("kaiku-threads");
      var file = directory.resolve("threads");
      try {
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
            .dumpThreads(file.toString(), ThreadDumpFormat.TEXT_PLAIN);
        return Files.readAllLines(file);
      } finally {
        Files.deleteIfExists(file);
        Files.delete(directory);
      }
    } catch (IOException e) {
      return List.of("cannot write a temporary file for the thread dump: " + e);
    }
  }
}
