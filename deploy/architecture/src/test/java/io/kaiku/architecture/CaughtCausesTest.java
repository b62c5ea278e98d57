package io.kaiku.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.CatchTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ThrowTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreeScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that every {@code catch} of the main code that throws passes on what it has caught. */
class CaughtCausesTest {
  /** The type is all that these exceptions state. */
  private static final Set<String> SIGNALS =
      Set.of(
          "CancellationException",
          "InterruptedException",
          "OutOfMemoryError",
          "OverlappingFileLockException",
          "RejectedExecutionException",
          "TimeoutException");

  /**
   * The names of an exception that is dropped on purpose: its message may contain a secret, or it
   * only selects another approach, whose own failure is thrown.
   */
  private static final Set<String> DROPPED_ON_PURPOSE = Set.of("quotesASecret", "selectsFallback");

  private static final Pattern MODULE = Pattern.compile("<module>([^<]+)</module>");

  @Test
  void noCauseIsDropped() throws IOException {
    List<Path> sources = new ArrayList<>();
    addSourcesThatCatch(Path.of("../.."), sources);

    assertThat(sources).hasSizeGreaterThan(100);
    assertThat(droppedCauses(sources)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      textBlock =
          """
          1 # (IOException e) { throw new X("e"); }
          1 # (IOException e) { throw new X(e.getMessage()); }
          1 # (IOException e) { throw new X(Causes.describe(e)); }
          1 # (IOException | TimeoutException e) { throw new X(); }
          1 # (MalformedException e) { throw new X(); }
          0 # (MalformedException e) { throw new X(e.getMessage()); }
          0 # (IOException e) { throw new X("", e); }
          0 # (ExecutionException e) { throw new X(e.getCause()); }
          0 # (TimeoutException e) { throw new X(); }
          0 # (IOException quotesASecret) { throw new X(); }
          """)
  void aDroppedCauseIsFound(int expected, String clause, @TempDir Path directory)
      throws IOException {
    Path source = directory.resolve("A.java");
    Files.writeString(source, "class A { void a() { try {} catch " + clause + " } }");

    assertThat(droppedCauses(List.of(source))).hasSize(expected);
  }

  private static void addSourcesThatCatch(Path module, List<Path> sources) throws IOException {
    Path main = module.resolve("src/main/java");
    if (Files.isDirectory(main)) {
      try (var files = Files.walk(main)) {
        for (Path file : files.filter(path -> path.toString().endsWith(".java")).toList()) {
          if (Files.readString(file).contains("catch (")) {
            sources.add(file);
          }
        }
      }
    }
    for (var child = MODULE.matcher(Files.readString(module.resolve("pom.xml"))); child.find(); ) {
      addSourcesThatCatch(module.resolve(child.group(1)), sources);
    }
  }

  /** Returns the file and line of each clause that drops its exception. */
  private static List<String> droppedCauses(List<Path> sources) throws IOException {
    var compiler = ToolProvider.getSystemJavaCompiler();
    List<String> places = new ArrayList<>();
    try (var files = compiler.getStandardFileManager(null, null, UTF_8)) {
      var units = files.getJavaFileObjectsFromPaths(sources);
      var task =
          (JavacTask) compiler.getTask(null, files, null, List.of("-proc:none"), null, units);
      var positions = Trees.instance(task).getSourcePositions();
      for (CompilationUnitTree unit : task.parse()) {
        new TreeScanner<Void, Void>() {
          @Override
          public Void visitCatch(CatchTree clause, Void unused) {
            if (hasThrow(clause) && !passesOn(clause)) {
              long line = unit.getLineMap().getLineNumber(positions.getStartPosition(unit, clause));
              places.add(unit.getSourceFile().getName() + ":" + line);
            }
            return super.visitCatch(clause, null);
          }
        }.scan(unit, null);
      }
    }
    return places;
  }

  private static boolean hasThrow(CatchTree clause) {
    List<ThrowTree> statements = new ArrayList<>();
    new TreeScanner<Void, Void>() {
      @Override
      public Void visitThrow(ThrowTree statement, Void unused) {
        statements.add(statement);
        return null;
      }
    }.scan(clause.getBlock(), null);
    return !statements.isEmpty();
  }

  private static boolean passesOn(CatchTree clause) {
    String name = clause.getParameter().getName().toString();
    List<String> types = List.of(clause.getParameter().getType().toString().split(" \\| "));
    if (SIGNALS.containsAll(types) || DROPPED_ON_PURPOSE.contains(name)) {
      return true;
    }
    String code = clause.getBlock().toString().replaceAll("\"(\\\\.|[^\"\\\\])*+\"", "");
    // A MalformedException has no stack trace, and its message is written to be quoted.
    if (!types.equals(List.of("MalformedException"))) {
      code = code.replaceAll("\\w+\\.getMessage\\(\\)|\\.(describe|reason)\\(\\w+\\)", "");
    }
    return Pattern.compile("\\b" + name + "\\b").matcher(code).find();
  }
}
