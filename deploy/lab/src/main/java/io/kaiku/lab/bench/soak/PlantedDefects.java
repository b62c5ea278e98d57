package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.Traffic;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

/**
 * The defects of the negative control: a subscriber that handles one event twice, and leaks each
 * judged resource in every round.
 */
final class PlantedDefects {
  private static final int BYTES = 1 << 20;
  private static final int HANDLES = 2;
  private static final int MAX_ROUNDS = 100;

  private final List<Object> leaked = new ArrayList<>();
  private int rounds;
  private boolean repeated;

  /** Returns a history that records the first numbered event twice. */
  Consumer<HistoryEntry> repeatingOnce(Consumer<HistoryEntry> history) {
    return entry -> {
      history.accept(entry);
      if (entry.kind() == HistoryEntry.Kind.HANDLED
          && entry.traffic() == Traffic.NUMBERED
          && isFirst()) {
        history.accept(entry);
      }
    };
  }

  /** Leaks the share of one round, but stops before the process would fail. */
  void leak(Path file) throws IOException {
    if (++rounds > MAX_ROUNDS) {
      return;
    }
    leaked.add(new byte[BYTES]);
    leaked.add(ByteBufAllocator.DEFAULT.directBuffer(BYTES));
    for (int i = 0; i < HANDLES; i++) {
      leaked.add(Files.newInputStream(file));
      Thread.ofPlatform().daemon().start(new Semaphore(0)::acquireUninterruptibly);
    }
  }

  private synchronized boolean isFirst() {
    boolean first = !repeated;
    repeated = true;
    return first;
  }
}
