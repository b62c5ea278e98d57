package io.kaiku.lab.faults;

import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The program of each process in a {@link WorkerCluster}. It runs a {@link Workload}, and speaks
 * the line protocol whose other end is {@link WorkerHandle}.
 *
 * <p>Each input line is a command, whose words are separated by spaces. Commands run one at a time.
 * Each output line is the whole state as a JSON object. It is printed after each command, and ten
 * times a second while it changes. The field {@value #COMPLETED} counts the commands whose results
 * the state includes, and the field {@value #FAILURE} has the first failure. The process exits when
 * its input ends.
 *
 * <p>It also runs on the class path of earlier releases, so it must use no other part of Kaiku.
 */
public final class Worker {
  static final JsonMapper JSON = new JsonMapper();
  static final String COMPLETED = "completed";
  static final String FAILURE = "failure";
  static final String STOP = "stop";

  private static final long REPORT_PERIOD_MS = 100;

  /** The {@link WorkerHandle#name} of this process. */
  public final String name;

  /** The {@link WorkerHandle#number} of this process. */
  public final int number;

  /** The {@link WorkerCluster#directory}. */
  public final Path directory;

  private final Map<String, Object> state = new ConcurrentHashMap<>();
  private volatile boolean isStopping;

  // Guarded by this.
  private long completed;
  private String lastReport = "";

  private Worker(String name, int number, Path directory) {
    this.name = name;
    this.number = number;
    this.directory = directory;
  }

  /** Runs a workload with the arguments that {@link WorkerCluster#launch} has passed, and exits. */
  public static <S> void run(String[] arguments, Class<S> setup, Workload.Factory<S> factory) {
    var worker = new Worker(arguments[0], Integer.parseInt(arguments[1]), Path.of(arguments[2]));
    try {
      worker.serve(factory.start(worker, JSON.readValue(arguments[3], setup)));
    } catch (Throwable e) {
      // The threads of a bus would keep the process alive.
      worker.fail(e);
      System.exit(1);
    }
    System.exit(0);
  }

  /** Returns the file in which all processes of the cluster record their history. */
  public Path historyFile() {
    return directory.resolve(HistoryEntry.FILE);
  }

  /** Sets a field of the state. */
  public void put(String field, Object value) {
    state.put(field, value);
  }

  /** Returns a counter of the state, and adds it if it is new. */
  public AtomicLong counter(String field) {
    return (AtomicLong) state.computeIfAbsent(field, same -> new AtomicLong());
  }

  /**
   * Repeats a task on a thread of its own. An exception fails the test, unless the workload is
   * stopping.
   */
  public void every(long periodMs, Runnable task) {
    Runnable guarded =
        () -> {
          try {
            task.run();
          } catch (RuntimeException | Error e) {
            if (!isStopping) {
              fail(e);
            }
            throw e; // Ends the repetition.
          }
        };
    var unused =
        Executors.newSingleThreadScheduledExecutor()
            .scheduleWithFixedDelay(guarded, 0, periodMs, TimeUnit.MILLISECONDS);
  }

  /** Fails the test. */
  public void fail(Throwable failure) {
    if (state.putIfAbsent(FAILURE, failure.toString()) == null) {
      failure.printStackTrace();
      print();
    }
  }

  private void serve(Workload workload) throws Exception {
    every(REPORT_PERIOD_MS, () -> report(workload));
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      if (line.equals(STOP)) {
        isStopping = true;
        workload.stop();
      } else {
        List<String> words = List.of(line.split(" "));
        workload.execute(words.getFirst(), words.subList(1, words.size()));
      }
      synchronized (this) {
        completed++;
        report(workload);
      }
    }
  }

  private synchronized void report(Workload workload) {
    workload.updateState();
    put(COMPLETED, completed);
    print();
  }

  private synchronized void print() {
    String report = JSON.valueToTree(state).toString();
    if (!report.equals(lastReport)) {
      lastReport = report;
      System.out.println(report);
    }
  }
}
