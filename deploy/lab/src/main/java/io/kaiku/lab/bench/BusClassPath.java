package io.kaiku.lab.bench;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.bus.BusSystem;
import io.kaiku.lab.bench.durable.DurableSystem;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds the class paths of a benchmark's workers from that of this process. */
final class BusClassPath {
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

  private BusClassPath() {}

  /** Returns whether a jar or an artifact ID belongs to an optional library. */
  static boolean isOptional(String name) {
    return OPTIONAL.stream().anyMatch(name::startsWith);
  }

  /**
   * Returns the class path for the workers of a system.
   *
   * @throws CommandException if the library of a rival is missing
   */
  static String of(BusSystem system, boolean withOptional) {
    Stream<String> rival =
        switch (system) {
          case KAIKU, ZENOH -> Stream.empty();
          case NATS -> rival("io.nats", "jnats");
          case PEKKO -> rival("org.apache.pekko", "pekko-cluster-tools_2.13");
        };
    return Stream.concat(own().filter(jar -> withOptional || !isOptional(fileName(jar))), rival)
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Adds the jars of an optional library to a class path. */
  static String withLibrary(String classPath, String library) {
    return Stream.concat(
            Stream.of(classPath), own().filter(jar -> fileName(jar).startsWith(library + "-")))
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Returns the class path for the workers of Pekko Cluster Sharding. */
  static String withSharding() {
    return Stream.concat(
            Stream.of(of(BusSystem.PEKKO, false)),
            Stream.of("cluster-sharding", "distributed-data", "persistence")
                .flatMap(name -> rival("org.apache.pekko", "pekko-" + name + "_2.13")))
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Returns the class path for the workers of grpc-java. */
  static String withGrpc() {
    Stream<String> rival =
        Stream.of(
                rival("io.grpc", "grpc-api"),
                rival("io.grpc", "grpc-core"),
                rival("io.grpc", "grpc-netty-shaded"),
                rival("io.grpc", "grpc-stub"),
                rival("io.grpc", "grpc-util"),
                rival("com.google.guava", "guava"),
                rival("com.google.guava", "failureaccess"),
                rival("io.perfmark", "perfmark-api"))
            .flatMap(jar -> jar);
    return Stream.concat(Stream.of(of(BusSystem.KAIKU, false)), rival)
        .collect(Collectors.joining(File.pathSeparator));
  }

  /**
   * Returns the class path for the workers of {@code kaiku bench durable}. The command line has
   * Kafka's client.
   */
  static String of(DurableSystem system) {
    return of(system == DurableSystem.NATS ? BusSystem.NATS : BusSystem.KAIKU, false);
  }

  /** Returns the jar that a source checkout has built, unless this process has the library. */
  private static Stream<String> rival(String group, String artifact) {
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
              + group
              + ":"
              + artifact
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
