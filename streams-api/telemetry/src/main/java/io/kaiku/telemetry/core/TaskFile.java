package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The text form of a task: lines of {@code key = value}, and comment lines. */
public final class TaskFile {
  /** The limit on a file, which has room for the longest labels in any script. */
  public static final int MAX_BYTES = 128 << 10;

  private static final String VERSION = "1";
  private static final int SEALED_KEY_BYTES =
      Prio3Histogram.SEED_BYTES + HpkeKeyPair.OVERHEAD_BYTES;

  private final Map<String, String> values = new LinkedHashMap<>();

  private TaskFile() {}

  public static String format(TaskConfig task) {
    TaskParameters parameters = task.parameters();
    return String.join(
        "\n",
        "# A task of Kaiku's private telemetry. It holds no readable secret.",
        "# Only the two addresses may be edited.",
        "version = " + VERSION,
        "id = " + task.id().hex(),
        "metric = " + parameters.metric(),
        "buckets = " + String.join(", ", parameters.buckets()),
        "period-seconds = " + parameters.periodSeconds(),
        "min-batch = " + parameters.minBatch(),
        "max-batch = " + parameters.maxBatch(),
        "epsilon = "
            + BigDecimal.valueOf(parameters.epsilonMillis(), 3)
                .stripTrailingZeros()
                .toPlainString(),
        "leader = " + task.leader(),
        "helper = " + task.helper(),
        "verify-key-hash = " + task.verifyKey().hash().hex(),
        "verify-key-for-leader = " + task.verifyKey().sealed().get(TaskConfig.LEADER).hex(),
        "verify-key-for-helper = " + task.verifyKey().sealed().get(TaskConfig.HELPER).hex(),
        "");
  }

  /** Parses a task. Messages never quote the content, because the file may be a key. */
  public static TaskConfig parse(Bytes content) throws MalformedException {
    var file = new TaskFile();
    try (TextReader reader = TextReader.of(content)) {
      for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        // Lenient, because the strict decoder would advise converting what may be a key file.
        String[] parts = line.bytes().utf8().split("=", 2);
        if (parts.length != 2) {
          throw new MalformedException("line " + line.number() + " is not of the form key = value");
        }
        if (file.values.put(parts[0].strip(), parts[1].strip()) != null) {
          throw new MalformedException("line " + line.number() + " repeats a key");
        }
      }
      return file.toTask();
    } catch (IOException | IllegalArgumentException e) {
      throw new MalformedException(Causes.reason(e), e);
    }
  }

  private TaskConfig toTask() throws MalformedException {
    if (!take("version").equals(VERSION)) {
      throw new MalformedException("its version is not " + VERSION + ", so it needs a newer Kaiku");
    }
    var parameters =
        new TaskParameters(
            take("metric"),
            Arrays.stream(take("buckets").split(",", -1)).map(String::strip).toList(),
            takeNumber("period-seconds"),
            takeNumber("min-batch"),
            takeNumber("max-batch"),
            new BigDecimal(take("epsilon", "\\d{1,2}(\\.\\d{1,3})?", "a number such as 0.5"))
                .movePointRight(3)
                .intValue());
    var verifyKey =
        new TaskConfig.VerifyKey(
            takeBytes("verify-key-hash", TaskConfig.ID_BYTES),
            List.of(
                takeBytes("verify-key-for-leader", SEALED_KEY_BYTES),
                takeBytes("verify-key-for-helper", SEALED_KEY_BYTES)));
    var task =
        new TaskConfig(parameters, takeAggregator("leader"), takeAggregator("helper"), verifyKey);
    if (!takeBytes("id", TaskConfig.ID_BYTES).equals(task.id())) {
      throw new MalformedException("it has been edited, so its id no longer matches");
    }
    if (!values.isEmpty()) {
      throw new MalformedException("it has a key that is not part of a task");
    }
    return task;
  }

  private AggregatorConfig takeAggregator(String key) throws MalformedException {
    String text = take(key);
    try {
      return AggregatorConfig.parse(text);
    } catch (MalformedException e) {
      throw new MalformedException(key + " is invalid: " + e.getMessage(), e);
    }
  }

  private int takeNumber(String key) throws MalformedException {
    return Integer.parseInt(take(key, "\\d{1,9}", "a whole number of at most 9 digits"));
  }

  private Bytes takeBytes(String key, int size) throws MalformedException {
    return Bytes.fromHex(take(key, "\\p{XDigit}{" + 2 * size + "}", size + " hexadecimal bytes"));
  }

  private String take(String key, String pattern, String expected) throws MalformedException {
    String value = take(key);
    if (!value.matches(pattern)) {
      throw new MalformedException(key + " must be " + expected);
    }
    return value;
  }

  private String take(String key) throws MalformedException {
    String value = values.remove(key);
    if (value == null) {
      throw new MalformedException("it lacks the key " + key);
    }
    return value;
  }
}
