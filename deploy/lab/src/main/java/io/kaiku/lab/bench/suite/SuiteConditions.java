package io.kaiku.lab.bench.suite;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;

/**
 * The machine and the settings under which {@code kaiku bench all} runs.
 *
 * @param fileSystem the type of the one that stores durable topics
 * @param variables the names of the environment variables that are set and can change a figure
 */
record SuiteConditions(
    LocalDate date,
    int cores,
    String os,
    String jdk,
    String fileSystem,
    int warmUpSeconds,
    boolean quick,
    List<String> variables) {
  private static final List<String> TUNING_VARIABLES =
      List.of(
          "KAIKU_JAVA_OPTS",
          "JAVA_TOOL_OPTIONS",
          "JDK_JAVA_OPTIONS",
          "_JAVA_OPTIONS",
          "LD_PRELOAD",
          "MALLOC_ARENA_MAX",
          "SSL_CERT_FILE",
          "SSL_CERT_DIR",
          "GOGC",
          "GOMAXPROCS",
          "GOMEMLIMIT");

  static SuiteConditions current(
      Path directory, int warmUpSeconds, boolean quick, Map<String, String> environment)
      throws IOException {
    return new SuiteConditions(
        LocalDate.now(ZoneOffset.UTC),
        Runtime.getRuntime().availableProcessors(),
        System.getProperty("os.name") + " " + System.getProperty("os.arch"),
        System.getProperty("java.version"),
        Files.getFileStore(directory).type(),
        warmUpSeconds,
        quick,
        TUNING_VARIABLES.stream()
            .filter(name -> !environment.getOrDefault(name, "").isBlank())
            .toList());
  }

  String describe() {
    return "Measured on "
        + date
        + " with "
        + Output.count(cores, "core")
        + ", "
        + os
        + ", JDK "
        + jdk
        + " and "
        + fileSystem
        + ", after at most "
        + warmUpSeconds
        + " s of warm-up."
        + (variables.isEmpty()
            ? ""
            : " The environment is not the default: it sets " + String.join(", ", variables) + ".")
        + (quick ? " This quick run is too short for its figures to be meaningful." : "");
  }

  JsonFields addTo(JsonFields json) {
    return json.put("date", date.toString())
        .put("cores", cores)
        .put("os", os)
        .put("jdk", jdk)
        .put("fileSystem", fileSystem)
        .put("warmUpSeconds", warmUpSeconds)
        .put("quick", quick)
        .put("tuningVariables", variables);
  }
}
