package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.Traffic;
import io.kaiku.lab.faults.Worker;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;

/** Sends a seeded mix of events and calls at a fixed rate, in four bursts a second. */
final class MixedLoad {
  private static final List<Traffic> MIX =
      List.of(
          Traffic.NUMBERED,
          Traffic.NUMBERED,
          Traffic.NUMBERED,
          Traffic.NUMBERED,
          Traffic.NUMBERED,
          Traffic.NUMBERED,
          Traffic.DURABLE,
          Traffic.DURABLE,
          Traffic.PLAIN,
          Traffic.CALL);

  private static final Duration PERIOD = Duration.ofMillis(250);

  /**
   * A round can take any time on a busy machine. Its traffic ends before the keepers would discard
   * events for a subscriber that is being restarted.
   */
  private static final long MAX_BURSTS_PER_ROUND = Duration.ofMinutes(4).dividedBy(PERIOD);

  private final Participant sender;
  private final SplittableRandom random;
  private final double perBurst;

  // Guarded by this.
  private int round;
  private int bursts;
  private double due;

  /** Starts a load that is paused. After a stall it does not make up for the lost time. */
  MixedLoad(Worker worker, Participant sender, double perSecond, long seed) {
    this.sender = sender;
    this.random = new SplittableRandom(seed);
    this.perBurst = perSecond * (double) PERIOD.toMillis() / 1_000;
    worker.every(PERIOD.toMillis(), this::sendBurst);
  }

  synchronized void resume(int inRound) {
    round = inRound;
    bursts = 0;
  }

  /** Sends nothing after it has returned. */
  synchronized void pause() {
    round = 0;
  }

  private synchronized void sendBurst() {
    if (round > 0 && bursts++ < MAX_BURSTS_PER_ROUND) {

      for (due += perBurst; due >= 1; due--) {
        var unused = sender.send(MIX.get(random.nextInt(MIX.size())), round);
      }
    }
  }
}
