package io.kaiku.wire.yamux;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.net.Role;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs random operations on both sides of a session. Each case is named by its seed. */
class YamuxPropertyTest {
  private static final int OPERATIONS = 4_000;

  static LongStream seeds() {
    return LongStream.range(0, 30);
  }

  static LongStream moreSeeds() {
    return LongStream.range(30, 150);
  }

  @ParameterizedTest
  @MethodSource("moreSeeds")
  @Tag("long")
  void propertyHoldsForMoreSeeds(long seed) {
    dataArrivesInOrderAndBothSidesAgreeOnTheEnd(seed);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void dataArrivesInOrderAndBothSidesAgreeOnTheEnd(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    RandomWorkload client = new RandomWorkload(Role.INITIATOR, random);
    RandomWorkload server = new RandomWorkload(Role.RESPONDER, random);
    RandomWorkload.connect(client, server);
    long nowNanos = 0;

    for (int i = 0; i < OPERATIONS; i++) {
      nowNanos += random.nextInt(2_000_000);
      (random.nextBoolean() ? client : server).act(nowNanos);
      if (i % 1_000 == 999) {
        settle(client, server);
        client.checkCredit();
        server.checkCredit();
      }
    }
    finishAll(client, server);

    client.checkFinished();
    server.checkFinished();
  }

  private static void settle(RandomWorkload client, RandomWorkload server) {
    boolean moved = true;
    while (moved) {
      moved = client.flush();
      moved |= server.flush();
    }
    assertThat(client.session.wantsTransmit() || server.session.wantsTransmit()).isFalse();
  }

  private static void finishAll(RandomWorkload client, RandomWorkload server) {
    boolean busy = true;
    for (int round = 0; busy; round++) {
      assertThat(round).as("rounds until all substreams have ended").isLessThan(1_000);
      busy = client.finishAll();
      busy |= server.finishAll();
      settle(client, server);
    }
  }
}
