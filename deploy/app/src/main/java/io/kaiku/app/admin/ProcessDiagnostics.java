package io.kaiku.app.admin;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.HotSpotDiagnosticMXBean.ThreadDumpFormat;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Version;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.util.List;

/**
 * What somebody who helps wants to know of this process: how it was set up, what it logged, and
 * what its threads do. Told only to who has the token, and yet without secrets.
 */
final class ProcessDiagnostics {
  /** Of the options of a JVM, system properties and the commands that it runs may have secrets. */
  private static final String HARMLESS = "-X(?!X:On).*";

  private ProcessDiagnostics() {}

  static JsonFields of(List<String> settings) {
    var runtime = Runtime.getRuntime();
    return JsonFields.document()
        .put("version", new Version().getVersion()[0])
        .put("jvm", System.getProperty("java.vm.name") + " " + Runtime.version())
        .put("os", System.getProperty("os.name") + " " + System.getProperty("os.version"))
        .put("processors", runtime.availableProcessors())
        .put("maxHeapBytes", runtime.maxMemory())
        .put("usedHeapBytes", runtime.totalMemory() - runtime.freeMemory())
        .put(
            "jvmOptions",
            ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(option -> option.matches(HARMLESS))
                .toList())
        .put("settings", settings)
        .put("log", Logging.newest())
        .put("threads", threads());
  }

  /** All threads, virtual ones included, of which the JVM tells in a file only. */
  private static List<String> threads() {
    try {
      var folder = Files.createTempDirectory("kaiku-threads");
      var file = folder.resolve("threads");
      try {
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
            .dumpThreads(file.toString(), ThreadDumpFormat.TEXT_PLAIN);
        return Files.readAllLines(file);
      } finally {
        Files.deleteIfExists(file);
        Files.delete(folder);
      }
    } catch (IOException e) {
      return List.of("there is no place for a thread dump: " + e);
    }
  }
}
