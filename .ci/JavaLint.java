import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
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

  public static void main(String[] projects)
      throws IOException, InterruptedException, ExecutionException {
    List<Callable<Boolean>> checks = new ArrayList<>();
    for (String project : projects) {
      addChecks(Path.of(project).toRealPath(), checks);
    }
    boolean clean = !checks.isEmpty();
    int threads = Math.min(4, Runtime.getRuntime().availableProcessors());
    try (var pool = Executors.newFixedThreadPool(threads)) {
      for (var result : pool.invokeAll(checks)) {
        clean &= result.get();
      }
    }
    System.out.printf("lint: java: %s (%d source sets)%n", clean ? "ok" : "FAILED", checks.size());
    System.exit(clean ? 0 : 1);
  }

  private static void addChecks(Path module, List<Callable<Boolean>> checks) throws IOException {
    if (module.endsWith("actors/webrtc") && Runtime.version().feature() < 25) {
      System.out.println("lint: java: actors/webrtc is skipped, because it needs JDK 25 or newer");
      return;
    }
    if (Files.isDirectory(module.resolve("src/main/java"))) {
      checks.add(() -> check(module, "src/main/java", ERROR_PRONE + NULL_AWAY));
    }
    if (Files.isDirectory(module.resolve("src/test/java"))) {
      checks.add(() -> check(module, "src/test/java", ERROR_PRONE + " -Xep:NullAway:OFF"));
    }
    for (var child = MODULE.matcher(Files.readString(module.resolve("pom.xml"))); child.find(); ) {
      addChecks(module.resolve(child.group(1)), checks);
    }
  }

  private static boolean check(Path module, String sourceRoot, String plugin) throws IOException {
    Path dependencies = module.resolve("target/test-classpath");
    if (!Files.exists(dependencies)) {
      System.out.println(module + " has not been built: run `mvn test-compile` first");
      return false;
    }
    // Generated code is read from the compiled classes, so it is not linted.
    String classPath =
        String.join(
            File.pathSeparator,
            module.resolve("target/test-classes").toString(),
            module.resolve("target/classes").toString(),
            Files.readString(dependencies));
    List<String> options = new ArrayList<>(JAVAC_OPTIONS);
    // javac also searches its own class path, which has the linters, for the plugin.
    options.addAll(List.of(plugin, "-processorpath", "", "-cp", classPath));

    var compiler = ToolProvider.getSystemJavaCompiler();
    var report = new StringWriter();
    try (var files = compiler.getStandardFileManager(null, null, UTF_8)) {
      var sources = files.getJavaFileObjectsFromPaths(sources(module.resolve(sourceRoot)));
      return compiler.getTask(report, files, null, options, null, sources).call();
    } finally {
      System.out.print(report);
    }
  }

  private static List<Path> sources(Path root) throws IOException {
    try (var files = Files.walk(root)) {
      return files.filter(file -> file.toString().endsWith(".java")).sorted().toList();
    }
  }
}
