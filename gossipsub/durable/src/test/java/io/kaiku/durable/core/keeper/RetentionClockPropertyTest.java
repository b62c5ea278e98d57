package io.kaiku.durable.core.keeper;

import static io.kaiku.durable.core.keeper.HostFixture.DAY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Manifest;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RetentionClockPropertyTest {
  private static final long HOUR_MS = 3_600_000;
  private static final long EPOCH_MS = 20_000 * DAY_MS;
  private static final Manifest MANIFEST =
      HostFixture.manifest(1, new Manifest.Retention(DAY_MS, Long.MAX_VALUE, false));

  @Test
  void anEventExpiresEarlyByAtMostTheTimeForWhichTheClockWasWrong() {
    checkHistories(10);
  }

  @Test
  @Tag("long")
  void noEventExpiresEarlierInManyHistories() {
    checkHistories(50);
  }

  private static void checkHistories(int count) {
    for (long seed = 0; seed < count; seed++) {
      var random = new SplittableRandom(seed);
      var errorMs = new AtomicLong();
      var config =
          new KeeperConfig(
              "orders",
              HostFixture.SELF,
              MANIFEST,
              0,
              message -> true,
              nowMs -> EPOCH_MS + nowMs + errorMs.get());
      var keeper = new HostFixture();
      keeper.start(config);
      assertThat(keeper.publish(HostFixture.SELF, 1).refusal()).isNull();

      int hours = 0;
      int wrongHours = 0;
      while (keeper.status().report().getHeld() > 0 && hours < 100) {
        boolean isWrong = hours < 20 && random.nextInt(3) == 0;
        errorMs.set(
            isWrong ? random.nextLong(-DAY_MS / 2, random.nextBoolean() ? 0 : 400 * DAY_MS) : 0);
        if (random.nextInt(4) == 0) {
          keeper.start(config);
        }
        keeper.advance(HOUR_MS);
        hours++;
        wrongHours += isWrong ? 1 : 0;
      }

      assertThat(hours).as("seed %d", seed).isBetween(24 - wrongHours, 25 + wrongHours);
    }
  }
}
