package io.kaiku.telemetry.core;

import static io.kaiku.telemetry.core.TaskFixture.LITTLE_NOISE;
import static io.kaiku.telemetry.core.TaskFixture.parameters;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SeedRunner;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Damages task files and messages. Nothing but a {@link MalformedException} may be thrown. */
class TelemetryFuzzTest {
  @Test
  void aDamagedTaskFileIsRejectedOrIsTheSameTask() throws Exception {
    var fixture = new TaskFixture(1, parameters(3, 2, 100, 500));
    Bytes file = Bytes.utf8(TaskFile.format(fixture.task));
    int rejected = 0;
    for (int i = 0; i < 400; i++) {
      try {
        assertThat(TaskFile.parse(damage(file, fixture.random)).id()).isEqualTo(fixture.task.id());
      } catch (MalformedException e) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(200, 399);
  }

  @Test
  void damagedMessagesNeverStopAnAggregator() {
    SeedRunner.each(
        2,
        seed -> {
          var fixture = new TaskFixture(seed, parameters(3, 2, 100, LITTLE_NOISE));
          for (int period = 0; period < 6; period++) {
            fixture.toLeader(fixture.report(0));
            fixture.toLeader(fixture.report(0));
            Bytes upload = TelemetryCodec.encode(fixture.report(1));
            for (int i = 0; i < 50; i++) {
              sendDamaged(upload, fixture, fixture::toLeader);
            }
            fixture.closePeriod();
            for (int round = 0; round < 3; round++) {
              fixture.aggregate(request -> respondBadly(request, fixture));
            }
            fixture.aggregate(fixture::toHelper);
          }
          fixture.aggregate(fixture::toHelper);
          fixture.toLeader(fixture.report(2));
          fixture.toLeader(fixture.report(2));

          assertThat(fixture.collect().counts()).containsExactly(0L, 0L, 2L);
          assertThat(fixture.state.pendingReports()).isZero();
        });
  }

  private static TelemetryMessage respondBadly(TelemetryMessage request, TaskFixture fixture)
      throws Exception {
    for (int i = 0; i < 4; i++) {
      sendDamaged(TelemetryCodec.encode(request), fixture, fixture::toHelper);
    }
    TelemetryMessage response = fixture.toHelper(request);
    try {
      return TelemetryCodec.decodeResponse(damage(TelemetryCodec.encode(response), fixture.random));
    } catch (MalformedException e) {
      return response;
    }
  }

  private static void sendDamaged(Bytes request, TaskFixture fixture, TaskFixture.Helper receiver)
      throws Exception {
    TelemetryMessage decoded;
    try {
      decoded = TelemetryCodec.decodeRequest(damage(request, fixture.random));
    } catch (MalformedException e) {
      return;
    }
    assertThat(receiver.respond(decoded)).isNotInstanceOf(TelemetryMessage.Request.class);
  }

  /** Changes, removes or repeats bytes, and prefers the start, where the lengths and tags are. */
  private static Bytes damage(Bytes valid, RandomGenerator random) {
    int at = random.nextInt(1 + random.nextInt(valid.size()));
    int end = Math.min(valid.size(), at + 1 + random.nextInt(40));
    return switch (random.nextInt(4)) {
      case 0 -> valid.slice(0, at).concat(TaskConfig.randomBytes(1, random), valid.slice(at + 1));
      case 1 -> valid.slice(0, at).concat(valid.slice(end));
      case 2 -> valid.slice(0, end).concat(valid.slice(at));
      default -> valid.slice(0, at);
    };
  }
}
