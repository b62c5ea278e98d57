package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.LITTLE_NOISE;
import static io.kaiku.telemetry.core.TaskFixture.PERIOD;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.telemetry.core.TelemetryMessage.Collect;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import io.kaiku.telemetry.core.TelemetryMessage.Verify;
import io.kaiku.telemetry.core.prio3.Field128;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs Kaiku's machines with libprio-rs in each of the three roles. That library computes every
 * Prio3 message of its role; the test adds only the envelope and HPKE, which it does not have.
 */
@Tag("long")
class LibprioInteropTest {
  private static final Path CRATE = Path.of("../../deploy/interop/prio").toAbsolutePath();
  private static final int REPORTS = 70;

  private TaskFixture fixture;
  private Process libprio;
  private long[] truth;

  @BeforeAll
  @Timeout(value = 15, unit = TimeUnit.MINUTES)
  static void build() throws Exception {
    Process cargo =
        new ProcessBuilder("cargo", "build", "--quiet", "--locked", "--target-dir", "target")
            .directory(CRATE.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(cargo.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(cargo.waitFor()).as(output).isZero();
  }

  @AfterEach
  void stop() {
    if (libprio != null) {
      libprio.destroy();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5, 32, 256})
  void libprioIsTheClient(int buckets) throws Exception {
    start(buckets);
    for (int i = 0; i < REPORTS; i++) {
      Bytes nonce = TaskConfig.randomBytes(Prio3Histogram.NONCE_BYTES, fixture.random);
      List<Bytes> parts = call("shard", nonce, nextBucket()).stream().map(Bytes::fromHex).toList();
      var shares = new Prio3Histogram.Shares(parts.getFirst(), parts.subList(1, 3));
      fixture.toLeader(
          fixture.upload(SealedReport.seal(fixture.task, PERIOD, nonce, shares, fixture.random)));
    }

    BatchResult result = fixture.collect();

    assertThat(result.reports()).isEqualTo(REPORTS);
    assertCounts(result.counts());
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5, 32, 256})
  void libprioIsTheHelper(int buckets) throws Exception {
    start(buckets);
    for (Upload upload : uploads()) {
      fixture.toLeader(upload);
    }
    fixture.closePeriod();

    fixture.aggregate(
        request ->
            request instanceof Verify job
                ? verifyAsHelper(job)
                : new Collected(Bytes.fromHex(call("aggregate").getFirst())));

    BatchResult result = fixture.state.results().getFirst();
    assertThat(result.rejected()).isEqualTo(1);
    assertCounts(result.counts());
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 5, 32, 256})
  void libprioIsTheLeader(int buckets) throws Exception {
    start(buckets);
    List<Upload> uploads = uploads();
    fixture.nowMs += TaskFixture.PERIOD_MS;
    var batch = new ReportBatch(fixture.task.parameters());
    for (int job = 0; job < uploads.size(); job++) {
      SealedReport report = SealedReport.decode(fixture.task, uploads.get(job).report());
      Bytes forwarded = report.forwarded(init(fixture.leaderKeys, report)).encode();
      var request = new Verify(fixture.task.id(), PERIOD, job, List.of(forwarded));
      Bytes message = ((Verified) fixture.toHelper(request)).messages().getFirst();
      if (!message.isEmpty()) {
        call("finish", report.nonce(), message);
        batch.add(report, Field128.zeros(buckets));
      }
    }
    var collect = new Collect(fixture.task.id(), PERIOD, batch.size(), batch.checksum());
    Bytes helperShare = ((Collected) fixture.toHelper(collect)).aggregateShare();

    List<String> residues = call("unshard", call("aggregate").getFirst(), helperShare);

    assertThat(batch.size()).isEqualTo(REPORTS);
    // The modulus is 1 modulo 2^64, so the low half of a negative count's residue is one too high.
    assertCounts(
        residues.stream()
            .map(BigInteger::new)
            .map(residue -> residue.longValue() - (residue.testBit(127) ? 1 : 0))
            .toList());
  }

  private void start(int buckets) throws Exception {
    fixture = new TaskFixture(buckets, TaskFixture.parameters(buckets, 2, 100, LITTLE_NOISE));
    truth = new long[buckets];
    libprio =
        new ProcessBuilder(
                CRATE.resolve("target/debug/prio-peer").toString(),
                Integer.toString(buckets),
                Integer.toString(fixture.task.prio3().chunkLength()),
                fixture.task.id().hex(),
                fixture.leaderKeys.verifyKey().hex())
            .redirectError(Redirect.DISCARD)
            .start();
  }

  /** Chooses among few buckets, including the last, so that counts stand out from the noise. */
  private int nextBucket() {
    int bucket = fixture.random.nextInt(4) * (truth.length - 1) / 3;
    truth[bucket]++;
    return bucket;
  }

  /** Returns Kaiku's valid reports, and one that tries to move a thousand votes. */
  private List<Upload> uploads() {
    List<Upload> uploads = new ArrayList<>(List.of(fixture.forgery(1_001, -1_000)));
    while (uploads.size() <= REPORTS) {
      uploads.add(fixture.report(nextBucket()));
    }
    return uploads;
  }

  private Verified verifyAsHelper(Verify job) throws Exception {
    List<Bytes> messages = new ArrayList<>();
    for (Bytes encoded : job.reports()) {
      SealedReport report = SealedReport.decode(fixture.task, encoded);
      Bytes own = init(fixture.helperKeys, report);
      String response = send("combine", report.nonce(), report.leaderPart(), own);
      if (response.startsWith("ok ")) {
        messages.add(Bytes.fromHex(response.substring(3)));
        call("finish", report.nonce(), messages.getLast());
      } else {
        assertThat(response).contains("proof verifier check failed");
        messages.add(Bytes.EMPTY);
      }
    }
    return new Verified(messages);
  }

  /** Returns libprio's verifier share, which must also be the one that Kaiku computes. */
  private Bytes init(AggregatorKeys keys, SealedReport report)
      throws IOException, MalformedException {
    Bytes input = keys.inputShare(PERIOD, report);
    Bytes share =
        Bytes.fromHex(
            call("init", keys.isLeader() ? 0 : 1, report.nonce(), report.publicShare(), input)
                .getFirst());
    assertThat(share).isEqualTo(keys.verifyInit(PERIOD, report).verifierShare());
    return share;
  }

  private void assertCounts(List<Long> counts) {
    assertThat(counts).hasSize(truth.length);
    for (int bucket = 0; bucket < truth.length; bucket++) {
      assertThat(counts.get(bucket)).isBetween(truth[bucket] - 2, truth[bucket] + 2);
    }
  }

  private List<String> call(Object... words) throws IOException {
    String response = send(words);
    assertThat(response).startsWith("ok ");
    return List.of(response.substring(3).split(" "));
  }

  private String send(Object... words) throws IOException {
    List<String> texts =
        Arrays.stream(words)
            .map(word -> word instanceof Bytes bytes ? bytes.hex() : word.toString())
            .toList();
    libprio.outputWriter(StandardCharsets.UTF_8).append(String.join(" ", texts) + "\n").flush();
    String response = libprio.inputReader(StandardCharsets.UTF_8).readLine();
    assertThat(response).as("the response of libprio-rs").isNotNull();
    return response;
  }
}
