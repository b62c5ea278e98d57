package io.kaiku.lab.bench.process;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Pins processes to separate cores, if the system has {@code taskset} and at least two cores.
 *
 * @param taskset the command prefix, or empty if pinning is not possible
 * @param allowed the cores that this process may use
 * @param reason why pinning is not possible, or empty if it is
 */
public record CpuAffinity(List<String> taskset, List<Integer> allowed, String reason) {
  private static final Path STATUS = Path.of("/proc/self/status");
  private static final String ALLOWED = "Cpus_allowed_list:";

  /** Returns an instance that does not pin processes. */
  public static CpuAffinity unpinned(String reason) {
    return new CpuAffinity(List.of(), List.of(), reason);
  }

  public static CpuAffinity find() {
    var program =
        Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator))
            .map(directory -> Path.of(directory, "taskset"))
            .filter(Files::isExecutable)
            .findFirst();
    if (program.isEmpty()) {
      return unpinned(
          "taskset is missing, so processes are not pinned to cores; install util-linux");
    }
    var allowed = allowedCores();
    if (allowed.size() < 2) {
      return unpinned("fewer than two cores are available, so the processes share one");
    }
    return new CpuAffinity(List.of(program.get().toString(), "-c"), allowed, "");
  }

  public boolean pinned() {
    return !taskset.isEmpty();
  }

  /** Returns the command prefix that pins the process with this index. */
  public List<String> prefix(int process) {
    return pinned()
        ? Stream.concat(taskset.stream(), Stream.of(allowed.get(process).toString())).toList()
        : List.of();
  }

  private static List<Integer> allowedCores() {
    try (var lines = Files.lines(STATUS)) {
      return lines
          .filter(line -> line.startsWith(ALLOWED))
          .flatMap(line -> Arrays.stream(line.substring(ALLOWED.length()).strip().split(",")))
          .flatMapToInt(CpuAffinity::range)
          .boxed()
          .toList();
    } catch (IOException e) {
      return List.of();
    }
  }

  private static IntStream range(String text) {
    var ends = text.split("-");
    return IntStream.rangeClosed(
        Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]));
  }
}
