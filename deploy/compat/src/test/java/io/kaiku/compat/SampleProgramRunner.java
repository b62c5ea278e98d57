package io.kaiku.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaFileObject;
import javax.tools.ToolProvider;

/**
 * Compiles and runs sample programs as a user would. A step that fails throws an {@link
 * IllegalStateException} with its output.
 */
final class SampleProgramRunner {
  /**
   * Matches the jars for the module path: Kaiku's libraries and their required dependencies. Other
   * jars stay on the class path.
   */
  private static final Pattern MODULES =
      Pattern.compile(
          "kaiku-(?!app)|netty-|pekko-(actor|stream|slf4j)|scala-library|config-|jackson-"
              + "|bcprov|conscrypt|protobuf-java|reactive-streams|slf4j-api|logback|jspecify");

  private SampleProgramRunner() {}

  /** Compiles sources against a build, and returns each error with its line of code. */
  static List<String> compileErrors(List<Path> sources, Build build) throws IOException {
    var javac = ToolProvider.getSystemJavaCompiler();
    var diagnostics = new DiagnosticCollector<JavaFileObject>();
    try (var classes = new WorkDirectory();
        var files = javac.getStandardFileManager(null, Locale.ROOT, UTF_8)) {
      List<String> options =
          List.of("-proc:none", "-cp", build.classPathArgument(), "-d", classes.path().toString());
      var unused =
          javac
              .getTask(
                  null,
                  files,
                  diagnostics,
                  options,
                  null,
                  files.getJavaFileObjectsFromPaths(sources))
              .call();
    }
    return diagnostics.getDiagnostics().stream()
        .filter(diagnostic -> diagnostic.getKind() == Diagnostic.Kind.ERROR)
        .map(error -> error.toString().replaceAll("\\s+", " "))
        .toList();
  }

  /** Compiles and runs the module {@code sample} with the current jars on the module path. */
  static void runModule(Path sources, Build current, Path classes)
      throws IOException, InterruptedException {
    Predicate<Path> isModule = jar -> MODULES.matcher(jar.getFileName().toString()).lookingAt();
    Build modules = current.filter(isModule);
    compile(SourceTree.files(sources), classes, "-p", modules.classPathArgument());
    run(
        "-p",
        modules.with(classes).classPathArgument(),
        "-cp",
        current.filter(isModule.negate()).classPathArgument(),
        "--add-modules=ALL-MODULE-PATH,ALL-DEFAULT",
        "--add-reads=io.netty.codec.classes.quic=io.netty.transport.classes.epoll",
        "--add-opens=io.netty.codec.classes.quic/io.netty.handler.codec.quic=io.kaiku.netty",
        "--module=sample/sample.Main");
  }

  private static void run(String... arguments) throws IOException, InterruptedException {
    try (ProbeProcess child =
        new ProbeProcess(arguments[arguments.length - 1], Map.of(), List.of(arguments))) {
      child.finish();
    }
  }

  private static void compile(List<Path> sources, Path classes, String option, String path)
      throws IOException {
    Files.createDirectories(classes);
    List<String> arguments =
        new ArrayList<>(List.of("-proc:none", option, path, "-d", classes.toString()));
    sources.forEach(source -> arguments.add(source.toString()));
    var messages = new ByteArrayOutputStream();
    var javac = ToolProvider.getSystemJavaCompiler();
    if (javac.run(null, messages, messages, arguments.toArray(String[]::new)) != 0) {
      throw new IllegalStateException(
          sources + " cannot be compiled:\n" + messages.toString(UTF_8));
    }
  }
}
