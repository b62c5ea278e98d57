package io.kaiku.natlab;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.lab.bench.process.FileTrees;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * A case that consists of layouts, and of a list of steps for each, most of which are faults. The
 * steps of a list share their processes and their history, so damage that shows only later is
 * detected too.
 */
abstract class FaultCase implements Callable<Integer> {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      description =
          "Keep all histories, logs and disk images here. Default: keep only those of failures.")
  private @Nullable Path directory;

  private final List<String> failed = new ArrayList<>();
  private int passed;

  /** Creates a cluster whose files are in a directory. */
  interface Layout<C extends Closeable> {
    C create(Path directory) throws IOException, MalformedException;
  }

  /** Acts on a cluster, and throws on a violation. */
  interface Action<C> {
    void run(C cluster) throws IOException;
  }

  record Step<C>(String name, Action<C> action) {
    /** Returns a step that first prints its name. */
    static <C> Step<C> withHeading(String name, Action<C> action) {
      return new Step<>(
          name,
          cluster -> {
            System.out.println("\n" + name);
            action.run(cluster);
          });
    }
  }

  /** Runs all steps. After a failure, the remaining ones get a new cluster. */
  final <C extends Closeable> void runAll(Layout<C> layout, List<Step<C>> steps)
      throws IOException {
    for (List<Step<C>> remaining = steps; !remaining.isEmpty(); ) {
      remaining = runUntilFailure(layout, remaining);
    }
  }

  /** Runs steps on one cluster, and returns those after the first that fails. */
  final <C extends Closeable> List<Step<C>> runUntilFailure(Layout<C> layout, List<Step<C>> steps)
      throws IOException {
    Path parent =
        Objects.requireNonNullElse(directory, Path.of(System.getProperty("java.io.tmpdir")));
    Path files =
        Files.createTempDirectory(Files.createDirectories(parent), "kaiku-" + spec.name() + "-");
    int current = 0;
    try (C cluster = layout.create(files.toAbsolutePath())) {
      for (int i = 0; i < steps.size(); i++) {
        current = i;
        steps.get(i).action.run(cluster);
        passed++;
      }
    } catch (IOException | MalformedException | RuntimeException e) {
      System.out.println("  FAILED: " + (e instanceof IllegalStateException ? e.getMessage() : e));
      System.out.println("  The history and the logs are in " + files);
      failed.add(steps.get(current).name);
      return steps.subList(current + 1, steps.size());
    }
    if (directory == null) {
      FileTrees.delete(files);
    } else {
      System.out.println("  The history and the logs are in " + files);
    }
    return List.of();
  }

  /** Runs a case that is one step on a cluster without a layout, and returns the exit code. */
  final int runOnce(Action<LabCluster<String>> action) throws IOException {
    runAll(LabCluster::new, List.of(new Step<>(spec.name(), action)));
    return summarise();
  }

  /** Prints the outcome of all steps, and returns the exit code. */
  final int summarise() {
    System.out.printf(Locale.ROOT, "%n%d passed, %d failed%n", passed, failed.size());
    failed.forEach(name -> System.out.println("FAILED: " + name));
    return failed.isEmpty() ? 0 : 1;
  }

  /** Rejects the command line unless a condition is true. */
  final void requireOption(boolean condition, String message) {
    if (!condition) {
      throw new ParameterException(spec.commandLine(), message);
    }
  }
}
