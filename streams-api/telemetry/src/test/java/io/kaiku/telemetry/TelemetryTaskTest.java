package io.kaiku.telemetry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TelemetryTaskTest {
  private static final Identity KEY = Identity.ed25519(Bytes.fromHex("01".repeat(32)));
  private static final AggregatorDescriptor LEADER =
      AggregatorDescriptor.of(KEY, "leader.example.org:4001");
  private static final AggregatorDescriptor HELPER =
      AggregatorDescriptor.of(
          Identity.ed25519(Bytes.fromHex("02".repeat(32))), "helper.example.org:4001");

  @TempDir Path directory;

  @Test
  void aStoredTaskKeepsItsIdAndItsKeys() throws IOException {
    try (var in = getClass().getResourceAsStream("/version-1.task")) {
      String text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
      TelemetryTask task = TelemetryTask.parse(text);

      assertThat(task.text()).isEqualToNormalizingNewlines(text);
      assertThat(task.leader()).hasToString(LEADER.toString());
      assertThat(task.period()).isEqualTo(Duration.ofDays(1));
      assertThat(task.errorBound()).isEqualTo(12);
    }
  }

  @Test
  void aFileMayComeFromWindowsAndHaveANewAddress() throws IOException {
    TelemetryTask task = builder("colour").buckets("grün", "a = b # c").epsilon(0.25).build();
    String edited = task.text().replace("leader.example.org", "moved.example.org");
    Path file = directory.resolve("task");
    Files.writeString(file, edited.replace("\n", "\r\n\r\n"), StandardCharsets.UTF_16);

    TelemetryTask read = TelemetryTask.read(file);

    assertThat(read).isEqualTo(task);
    assertThat(read.buckets()).containsExactly("grün", "a = b # c", "unknown");
    assertThat(read.epsilon()).isEqualTo(0.25);
    assertThat(read.leader().address().toString()).startsWith("/dns/moved.example.org/");
  }

  @Test
  void theLargestTaskFitsAFile() throws IOException {
    String[] labels =
        IntStream.range(0, 255)
            .mapToObj(i -> Character.toString(0x20000 + i).repeat(64))
            .toArray(String[]::new);
    TelemetryTask task = builder("wide").buckets(labels).build();

    assertThat(TelemetryTask.read(Files.writeString(directory.resolve("task"), task.text())))
        .isEqualTo(task);
  }

  @Test
  void aMistakeInAFileIsNamed() {
    String text = builder("nat-type").build().text();
    assertFails(() -> TelemetryTask.parse(text.replace("epsilon = 1", "epsilon = 9")), "edited");
    assertFails(() -> TelemetryTask.parse(text.replace("version = 1", "version = 2")), "newer");
    assertFails(() -> TelemetryTask.parse(text + "metric = x"), "line 16 repeats a key");
    assertFails(() -> TelemetryTask.parse(text + "colour = x"), "not part of a task");
    assertFails(() -> TelemetryTask.parse(""), "lacks the key version");
    assertFails(() -> TelemetryTask.parse(LEADER.toString()), "line 1 is not of the form");
    assertFails(() -> TelemetryTask.read(directory.resolve("none")), "no such file");
    assertFails(() -> AggregatorDescriptor.parse(text), "expected a multiaddr");
    assertFails(
        () -> AggregatorDescriptor.parse(LEADER.address() + " " + "0".repeat(64)), "X25519");
  }

  @Test
  void aMistakeInATaskIsNamed() {
    assertFails(builder("mine")::build, "needs buckets or bounds");
    assertFails(builder("My metric").buckets("a")::build, "lower-case");
    assertFails(builder("m").buckets()::build, "1 to 255 buckets");
    assertFails(builder("m").buckets("a", "a")::build, "must differ");
    assertFails(builder("m").buckets("a,b")::build, "no comma");
    assertFails(builder("m").buckets("a\033[2J")::build, "printable");
    assertFails(builder("m").bounds(2, 1)::build, "ascending");
    assertFails(builder("m").bounds(Double.NaN)::build, "finite");
    assertFails(builder("nat-type").buckets("a")::build, "do not fit the built-in metric");
    assertFails(builder("nat-type").epsilon(Double.NaN)::build, "0.01 to 10");
    assertFails(builder("nat-type").minBatch(1)::build, "2 <= minimum");
    assertFails(builder("nat-type").period(Duration.ofMillis(1_500))::build, "whole number");
    assertFails(builder("nat-type").period(Duration.ofDays(31))::build, "30 days");
    assertFails(TelemetryTask.builder("nat-type", LEADER, LEADER)::build, "same key");
    assertFails(() -> AggregatorDescriptor.of(KEY, "0.0.0.0:4001"), "other hosts can dial");
    assertFails(() -> AggregatorDescriptor.of(KEY, "127.0.0.1:0"), "other hosts can dial");
    assertFails(() -> AggregatorDescriptor.of(KEY, HELPER.address().toString()), "another PeerId");
  }

  @Test
  void numbersFallIntoBucketsWithInclusiveBounds() {
    TelemetryTask task = builder("m").bounds(-1, 0.5, 1e6).build();
    NumericBuckets buckets = NumericBuckets.parse(task.buckets()).orElseThrow();

    assertThat(task.buckets())
        .containsExactly("<= -1", "<= 0.5", "<= 1000000", "> 1000000", "unknown");
    assertThat(buckets.labelOf(Double.NEGATIVE_INFINITY)).contains("<= -1");
    assertThat(buckets.labelOf(0.5)).contains("<= 0.5");
    assertThat(buckets.labelOf(0.51)).contains("<= 1000000");
    assertThat(buckets.labelOf(Double.POSITIVE_INFINITY)).contains("> 1000000");
    assertThat(buckets.labelOf(Double.NaN)).isEmpty();
  }

  private static TelemetryTask.Builder builder(String metric) {
    return TelemetryTask.builder(metric, LEADER, HELPER);
  }

  private static void assertFails(ThrowingCallable call, String cause) {
    assertThatThrownBy(call)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause);
  }
}
