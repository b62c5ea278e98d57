package io.kaiku.persona.guide;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.persona.Channel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.TimeUnit;

/** A ledger in memory: it keeps every entry, and shows it to all readers after a delay. */
public final class MockLedger implements Channel {
  private final Duration finality;
  private final List<Bytes> entries = new CopyOnWriteArrayList<>();
  private final SubmissionPublisher<Bytes> readers = new SubmissionPublisher<>();

  /** Creates an empty ledger whose entries become final after the given time. */
  public MockLedger(Duration finality) {
    this.finality = finality;
  }

  @Override
  public String name() {
    return "ledger/example";
  }

  @Override
  public Duration maxDelay() {
    return finality.plusSeconds(1);
  }

  @Override
  public CompletionStage<Void> publish(Bytes message) {
    return CompletableFuture.runAsync(
        () -> {
          entries.add(message);
          readers.submit(message);
        },
        CompletableFuture.delayedExecutor(finality.toMillis(), TimeUnit.MILLISECONDS));
  }

  @Override
  public Flow.Publisher<Bytes> messages() {
    return readers;
  }

  /** Returns everything that has ever been published. */
  public List<Bytes> entries() {
    return List.copyOf(entries);
  }
}
