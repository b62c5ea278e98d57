package io.kaiku.telemetry;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.streams.KaikuException;
import io.kaiku.telemetry.core.TaskConfig;
import io.kaiku.telemetry.core.TaskFile;
import io.kaiku.telemetry.core.TaskParameters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A histogram that two aggregators compute for each period, from one report of each peer that has
 * pinned the task. Neither aggregator learns a measurement unless both collude, and each adds
 * noise. A task is public. Immutable.
 *
 * <p>Pass the same task to a {@link TelemetryAggregator} on the leader and on the helper, and to a
 * {@link TelemetryReporter} on each peer. Methods throw {@link KaikuException.Misconfigured} for
 * invalid input.
 */
public final class TelemetryTask {
  /** The label of the last bucket of every task, for peers without a measurement. */
  public static final String UNKNOWN = TaskParameters.UNKNOWN;

  /** The number of tasks that one reporter or aggregator accepts. */
  private static final int MAX_TASKS = 16;

  private final TaskConfig config;

  private TelemetryTask(TaskConfig config) {
    this.config = config;
  }

  /**
   * Returns a builder for a new task.
   *
   * @param metric {@code nat-type}, {@code hole-punch} or {@code round-trip-ms}, which have default
   *     buckets; or a name of your own, of up to 64 lower-case letters, digits, dots and hyphens
   * @param leader receives the reports and computes the results
   * @param helper must have another operator than the leader
   */
  public static Builder builder(
      String metric, AggregatorDescriptor leader, AggregatorDescriptor helper) {
    return new Builder(metric, leader, helper);
  }

  /** Reads a task file. */
  public static TelemetryTask read(Path file) {
    try {
      Bytes content = TextReader.readBytes(Files.newInputStream(file), TaskFile.MAX_BYTES);
      return new TelemetryTask(TaskFile.parse(content));
    } catch (IOException | MalformedException e) {
      throw invalid("cannot read a telemetry task from " + file, e);
    }
  }

  /** Parses the result of {@link #text}. */
  public static TelemetryTask parse(String text) {
    try {
      return new TelemetryTask(TaskFile.parse(Bytes.utf8(text)));
    } catch (MalformedException e) {
      throw invalid("the text is not a telemetry task", e);
    }
  }

  private static KaikuException invalid(String problem, Exception cause) {
    return new KaikuException.Misconfigured(
        "task",
        problem + ": " + Causes.reason(cause),
        "use a copy of what `kaiku telemetry task` has written",
        cause);
  }

  /** Returns the content of the task's file. */
  public String text() {
    return TaskFile.format(config);
  }

  /** Returns the hash of everything but the addresses, as 64 hexadecimal digits. */
  public String id() {
    return config.id().hex();
  }

  /** Returns the name of the metric. */
  public String metric() {
    return config.parameters().metric();
  }

  /** Returns the labels of the buckets, of which the last is {@link #UNKNOWN}. */
  public List<String> buckets() {
    return config.parameters().buckets();
  }

  /** Returns the length of a period. Periods start at its multiples since the Unix epoch. */
  public Duration period() {
    return Duration.ofSeconds(config.parameters().periodSeconds());
  }

  /** Returns the number of valid reports below which a period is withheld. */
  public int minBatch() {
    return config.parameters().minBatch();
  }

  /** Returns the number of reports that are accepted for one period. */
  public int maxBatch() {
    return config.parameters().maxBatch();
  }

  /** Returns the differential privacy of one period, as long as one aggregator is honest. */
  public double epsilon() {
    return config.parameters().epsilonMillis() / 1_000.0;
  }

  /**
   * Returns how far the noise moves a count at most, with a probability of 99 %. It depends only on
   * {@link #epsilon}.
   */
  public long errorBound() {
    return config.parameters().noise().boundOfTwo(0.99);
  }

  /** Returns the aggregator that receives the reports and computes the results. */
  public AggregatorDescriptor leader() {
    return new AggregatorDescriptor(config.leader());
  }

  /** Returns the second aggregator. */
  public AggregatorDescriptor helper() {
    return new AggregatorDescriptor(config.helper());
  }

  TaskConfig config() {
    return config;
  }

  /** Checks the tasks of a reporter or an aggregator. */
  static void checkAll(List<TelemetryTask> tasks) {
    if (tasks.isEmpty() || tasks.size() > MAX_TASKS) {
      throw new KaikuException.Misconfigured(
          "tasks", tasks.size() + " telemetry tasks are given", "give 1 to " + MAX_TASKS);
    }
    for (TelemetryTask task : tasks) {
      if (tasks.indexOf(task) != tasks.lastIndexOf(task)) {
        throw new KaikuException.Misconfigured(
            "tasks", "the telemetry task " + task + " is given twice", "remove one");
      }
    }
  }

  /** Returns whether the other task has the same ID. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof TelemetryTask that && config.id().equals(that.config.id());
  }

  @Override
  public int hashCode() {
    return config.id().hashCode();
  }

  /** Returns the metric and the start of the ID. */
  @Override
  public String toString() {
    return config.toString();
  }

  /** A builder for a {@link TelemetryTask}, which {@link #build} validates. Not thread-safe. */
  public static final class Builder {
    private final String metric;
    private final AggregatorDescriptor leader;
    private final AggregatorDescriptor helper;
    private Supplier<List<String>> labels = this::defaultLabels;
    private Duration period = Duration.ofDays(1);
    private int minBatch = 100;
    private int maxBatch = 100_000;
    private double epsilon = 1;

    private Builder(String metric, AggregatorDescriptor leader, AggregatorDescriptor helper) {
      this.metric = Objects.requireNonNull(metric, "metric");
      this.leader = Objects.requireNonNull(leader, "leader");
      this.helper = Objects.requireNonNull(helper, "helper");
    }

    /**
     * Sets up to 255 buckets, for {@link TelemetryReporter.Builder#label}. A label has up to 64
     * characters and no comma. {@link #UNKNOWN} is added.
     */
    public Builder buckets(String... labels) {
      List<String> copy = List.of(labels);
      this.labels = () -> copy;
      return this;
    }

    /**
     * Sets buckets for {@link TelemetryReporter.Builder#number}: one for each of up to 254
     * ascending, inclusive upper bounds, one for larger values, and {@link #UNKNOWN}.
     */
    public Builder bounds(double... upperBounds) {
      double[] copy = upperBounds.clone();
      this.labels = () -> new NumericBuckets(copy).labels();
      return this;
    }

    /** Sets the period, in whole seconds up to 30 days. The default is one day. */
    public Builder period(Duration length) {
      period = Objects.requireNonNull(length, "length");
      return this;
    }

    /** Sets the number of valid reports below which a period is withheld. The default is 100. */
    public Builder minBatch(int reports) {
      minBatch = reports;
      return this;
    }

    /** Sets the number of reports for one period, up to a million. The default is 100,000. */
    public Builder maxBatch(int reports) {
      maxBatch = reports;
      return this;
    }

    /**
     * Sets the privacy loss of one period, from 0.01 to 10 and rounded to thousandths. A smaller
     * value means more noise. The default is 1.
     */
    public Builder epsilon(double value) {
      epsilon = value;
      return this;
    }

    /** Creates the task. Each call draws a new verification key, and so gives another task. */
    public TelemetryTask build() {
      try {
        if (period.getNano() != 0) {
          throw new IllegalArgumentException("the period must be a whole number of seconds");
        }
        List<String> buckets = new ArrayList<>(labels.get());
        if (buckets.isEmpty() || !buckets.getLast().equals(UNKNOWN)) {
          buckets.add(UNKNOWN);
        }
        if (BuiltInMetric.named(metric).filter(builtIn -> !builtIn.fits(buckets)).isPresent()) {
          throw new IllegalArgumentException(
              "the buckets do not fit the built-in metric " + metric);
        }
        int epsilonMillis = Math.clamp(Math.round(epsilon * 1_000), 0, Integer.MAX_VALUE);
        var parameters =
            new TaskParameters(
                metric, buckets, period.getSeconds(), minBatch, maxBatch, epsilonMillis);
        return new TelemetryTask(
            TaskConfig.create(parameters, leader.config(), helper.config(), new SecureRandom()));
      } catch (IllegalArgumentException e) {
        throw new KaikuException.Misconfigured(
            "task", String.valueOf(e.getMessage()), "correct the task", e);
      }
    }

    private List<String> defaultLabels() {
      return BuiltInMetric.named(metric)
          .orElseThrow(
              () ->
                  new IllegalArgumentException(
                      "a metric other than " + BuiltInMetric.names() + " needs buckets or bounds"))
          .labels();
    }
  }
}
