package io.kaiku.lab.bench.process;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds the class paths of a benchmark's workers from that of this process. */
public final class WorkerClassPath {
  /**
   * The libraries that Kaiku uses if they are present, but that {@code kaiku-streams-api} does not
   * bring into a Maven project. The other jars of the command line have no effect on a bus.
   */
  private static final List<String> OPTIONAL =
      List.of(
          "AmazonCorrettoCryptoProvider",
          "h2-mvstore",
          "jSerialComm",
          "kamon-",
          "kryo",
          "netty-transport-classes-io_uring",
          "netty-transport-native-io_uring",
          "opentelemetry-");

  private static final String PEKKO = "org.apache.pekko:pekko-";
  private static final Map<String, List<String>> RIVALS =
      Map.of(
          "nats", List.of("io.nats:jnats"),
          "pekko", List.of(PEKKO + "cluster-tools_2.13"),
          "sharding",
              List.of(
                  PEKKO + "cluster-tools_2.13",
                  PEKKO + "cluster-sharding_2.13",
                  PEKKO + "distributed-data_2.13",
                  PEKKO + "persistence_2.13"),
          "grpc",
              List.of(
                  "io.grpc:grpc-api",
                  "io.grpc:grpc-core",
                  "io.grpc:grpc-netty-shaded",
                  "io.grpc:grpc-stub",
                  "io.grpc:grpc-util",
                  "com.google.guava:guava",
                  "com.google.guava:failureaccess",
                  "io.perfmark:perfmark-api"));

  private WorkerClassPath() {}

  /** Returns whether a jar or an artifact ID belongs to an optional library. */
  static boolean isOptional(String name) {
    return OPTIONAL.stream().anyMatch(name::startsWith);
  }

  /** Returns the class path for Kaiku's workers. The command line also has Kafka's client. */
  public static String kaiku(boolean withOptional) {
    return own()
        .filter(jar -> withOptional || !isOptional(fileName(jar)))
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Adds the jars of an optional library to a class path. */
  public static String withLibrary(String classPath, String library) {
    return append(classPath, own().filter(jar -> fileName(jar).startsWith(library + "-")));
  }

  /**
   * Adds the client of a rival to a class path.
   *
   * @param rival a name in {@code --against}, or {@code sharding} for Pekko Cluster Sharding
   * @throws CommandException if a library is missing
   */
  public static String withRival(String classPath, String rival) {
    return append(
        classPath, RIVALS.getOrDefault(rival, List.of()).stream().flatMap(WorkerClassPath::rival));
  }

  private static String append(String classPath, Stream<String> jars) {
    return Stream.concat(Stream.of(classPath), jars)
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Returns the jar that a source checkout has built, unless this process has the library. */
  private static Stream<String> rival(String coordinates) {
    String artifact = coordinates.substring(coordinates.indexOf(':') + 1);
    if (own().anyMatch(jar -> fileName(jar).startsWith(artifact))) {
      return Stream.empty();
    }
    Path jar =
        Path.of(System.getProperty("kaiku.launcher", ""))
            .resolveSibling(Path.of("lab", "target", "rivals", artifact + ".jar"));
    if (!Files.isRegularFile(jar)) {
      throw new CommandException(
          ExitCode.USAGE,
          "--against needs "
              + coordinates
              + ", which releases do not include; run"
              + " deploy/kaiku from a source checkout, or add the jar to KAIKU_CLASSPATH");
    }
    return Stream.of(jar.toString());
  }

  private static Stream<String> own() {
    return Stream.of(System.getProperty("java.class.path").split(File.pathSeparator));
  }

  private static String fileName(String entry) {
    return new File(entry).getName();
  }
}
