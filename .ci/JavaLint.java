import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;

/**
 * Runs javac's lints, Error Prone and NullAway over the modules of Maven projects. Every warning is
 * an error.
 *
 * <p>All modules are analysed in one JVM. As a plugin of each compilation, Error Prone takes about
 * five seconds to start, twice for each module, and on the critical path of the build.
 */
final class JavaLint {
  private static final Pattern MODULE = Pattern.compile("<module>([^<]+)</module>");

  private static final List<String> JAVAC_OPTIONS =
      List.of(
          "--release=21",
          "-parameters",
          "-proc:none",
          "-implicit:none",
          "-XDcompilePolicy=simple",
          "-XDaddTypeAnnotationsToSymbol=true",
          "--should-stop=ifError=FLOW",
          "--should-stop=ifNoError=FLOW",
          "-Xlint:all,-path,-processing,-serial,-this-escape,-classfile",
          "-Xdoclint:all,-missing",
          "-Werror");

  private static final String ERROR_PRONE =
      "-Xplugin:ErrorProne -Xep:MissingSummary:OFF -Xep:StringSplitter:OFF"
          + " -Xep:InlineMeSuggester:OFF";

  private static final String NULL_AWAY =
      " -Xep:NullAway:ERROR -Xep:RequireExplicitNullMarking:ERROR"
          + " -XepOpt:NullAway:AnnotatedPackages=io.kaiku";

  private JavaLint() {}

  /** The sources or the tests of a module. */
  private record SourceSet(Path module, List<Path> files, Path classes, String plugin) {}

  public static void main(String[] projects)
      throws IOException, InterruptedException, ExecutionException {
    List<SourceSet> sets = new ArrayList<>();
    for (String project : projects) {
      addSourceSets(Path.of(project).toRealPath(), sets);
    }
    var passed = new PassedFiles(Path.of(System.getProperty("passed")), sets);
    List<Callable<Boolean>> checks = new ArrayList<>();
    sets.forEach(set -> checks.add(() -> check(set, passed)));
    boolean clean = !checks.isEmpty();
    int threads = Math.min(4, Runtime.getRuntime().availableProcessors());
    try (var pool = Executors.newFixedThreadPool(threads)) {
      for (var result : pool.invokeAll(checks)) {
        clean &= result.get();
      }
    }
    System.out.printf(
        "lint: java: %s (%d files, of which %d had passed before)%n",
        clean ? "ok" : "FAILED",
        sets.stream().mapToInt(set -> set.files.size()).sum(),
        passed.skipped.get());
    System.exit(clean ? 0 : 1);
  }

  private static void addSourceSets(Path module, List<SourceSet> sets) throws IOException {
    if (module.endsWith("actors/webrtc") && Runtime.version().feature() < 25) {
      System.out.println("lint: java: actors/webrtc is skipped, because it needs JDK 25 or newer");
      return;
    }
    Path main = module.resolve("src/main/java");
    if (Files.isDirectory(main)) {
      sets.add(
          new SourceSet(
              module,
              filesBelow(main, ".java"),
              module.resolve("target/classes"),
              ERROR_PRONE + NULL_AWAY));
    }
    Path tests = module.resolve("src/test/java");
    if (Files.isDirectory(tests)) {
      sets.add(
          new SourceSet(
              module,
              filesBelow(tests, ".java"),
              module.resolve("target/test-classes"),
              ERROR_PRONE + " -Xep:NullAway:OFF"));
    }
    for (var child = MODULE.matcher(Files.readString(module.resolve("pom.xml"))); child.find(); ) {
      addSourceSets(module.resolve(child.group(1)), sets);
    }
  }

  private static boolean check(SourceSet set, PassedFiles passed) throws IOException {
    Path dependencies = set.module.resolve("target/test-classpath");
    if (!Files.exists(dependencies)) {
      System.out.println(set.module + " has not been built: run `mvn test-compile` first");
      return false;
    }
    String libraries = Files.readString(dependencies);
    Map<Path, String> unchecked = passed.uncheckedFilesOf(set, libraries);
    if (!unchecked.isEmpty() && !compile(set, unchecked.keySet(), libraries)) {
      return false;
    }
    passed.add(unchecked.values());
    return true;
  }

  private static boolean compile(SourceSet set, Set<Path> unchecked, String libraries)
      throws IOException {
    // Generated code is read from the compiled classes, so it is not linted.
    String classPath =
        String.join(
            File.pathSeparator,
            set.module.resolve("target/test-classes").toString(),
            set.module.resolve("target/classes").toString(),
            libraries);
    List<String> options = new ArrayList<>(JAVAC_OPTIONS);
    // javac also searches its own class path, which has the linters, for the plugin.
    options.addAll(List.of(set.plugin, "-processorpath", "", "-cp", classPath));

    var compiler = ToolProvider.getSystemJavaCompiler();
    var report = new StringWriter();
    try (var files = compiler.getStandardFileManager(null, null, UTF_8)) {
      var sources = files.getJavaFileObjectsFromPaths(unchecked);
      return compiler.getTask(report, files, null, options, null, sources).call();
    } finally {
      System.out.print(report);
    }
  }

  private static List<Path> filesBelow(Path root, String extension) throws IOException {
    if (!Files.isDirectory(root)) {
      return List.of();
    }
    try (var files = Files.walk(root)) {
      return files.filter(file -> file.toString().endsWith(extension)).sorted().toList();
    }
  }

  /**
   * The fingerprints of the files that have passed, which all clones share. A fingerprint covers a
   * file, its package's annotations, all types that it names, and the names of its module's jars. A
   * type counts with its source and its class files, so a pass against an outdated build does not
   * hold for the next one. Thread-safe.
   */
  private static final class PassedFiles {
    private static final Pattern TYPE_NAME = Pattern.compile("\\b[A-Z]\\w*");
    private static final Pattern DIRECTORY = Pattern.compile("[^:;]*[/\\\\]");
    private static final int MAX_STORED_BYTES = 8 << 20;

    final AtomicInteger skipped = new AtomicInteger();

    private final Path store;
    private final Set<String> known;
    private final Map<Path, String> hashes = new HashMap<>();
    private final Map<String, String> hashesByType = new HashMap<>();

    PassedFiles(Path store, List<SourceSet> sets) throws IOException {
      this.store = store;
      if (!Files.exists(store) || Files.size(store) > MAX_STORED_BYTES) {
        Files.writeString(store, "");
      }
      this.known = Set.copyOf(Files.readAllLines(store));
      for (SourceSet set : sets) {
        for (Path file : set.files) {
          String hash = hashOf(Files.readString(file));
          hashes.put(file, hash);
          hashesByType.merge(topLevelTypeOf(file), hash, String::concat);
        }
        for (Path file : filesBelow(set.classes, ".class")) {
          hashesByType.merge(
              topLevelTypeOf(file),
              hashOf(Files.readAllBytes(file)),
              (first, next) -> hashOf(first + next));
        }
      }
    }

    private static String topLevelTypeOf(Path file) {
      return file.getFileName().toString().split("[.$]")[0];
    }

    /** Returns the files that must be checked, with their fingerprints. */
    Map<Path, String> uncheckedFilesOf(SourceSet set, String libraries) throws IOException {
      String context = hashOf(set.plugin + DIRECTORY.matcher(libraries).replaceAll(""));
      Map<Path, String> unchecked = new TreeMap<>();
      for (Path file : set.files) {
        var covered = new StringBuilder(context).append(set.module.relativize(file));
        covered
            .append(hashes.get(file))
            .append(hashes.get(file.resolveSibling("package-info.java")));
        TYPE_NAME
            .matcher(Files.readString(file))
            .results()
            .map(MatchResult::group)
            .distinct()
            .forEach(name -> covered.append(hashesByType.getOrDefault(name, "")));
        String fingerprint = hashOf(covered.toString());
        if (known.contains(fingerprint)) {
          skipped.incrementAndGet();
        } else {
          unchecked.put(file, fingerprint);
        }
      }
      return unchecked;
    }

    synchronized void add(Collection<String> fingerprints) throws IOException {
      Files.write(store, fingerprints, StandardOpenOption.APPEND);
    }

    private static String hashOf(String text) {
      return hashOf(text.getBytes(UTF_8));
    }

    private static String hashOf(byte[] content) {
      return UUID.nameUUIDFromBytes(content).toString();
    }
  }
}
