package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RowReader;
import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.EventVersion;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Reads the rows of one table for all callers of a peer. Thread-safe. */
final class TableReads extends TopicClient<RowReader.Get, RowReader.Timer, RowReader.Event> {

  private final Key key;

  // These are guarded by this.
  private final Map<Long, CompletableFuture<FoundRow>> results = new HashMap<>();
  private final List<RowReader.Get> unsent = new ArrayList<>();
  private long lastToken;
  private boolean isEnded;

  /** A table, and whether it is read in the site that takes this peer's writes. */
  record Key(String topic, boolean isAtWriter) {}

  TableReads(DurableModule module, Key key) {
    super(module, key.topic, "rows");
    this.key = key;
  }

  /** Returns null if it has ended, so that a successor must take the request. */
  synchronized @Nullable CompletableFuture<FoundRow> get(String row, @Nullable EventVersion after) {
    if (isEnded) {
      return null;
    }
    var result = new CompletableFuture<FoundRow>();
    results.put(++lastToken, result);
    unsent.add(new RowReader.Get(lastToken, row, after));
    if (unsent.size() == 1) {
      actor().execute(this::onStart);
    }
    return result;
  }

  @Override
  RowReader createMachine(ClientConfig config, RandomGenerator random) {
    return new RowReader(config, key.isAtWriter);
  }

  @Override
  void onStart() {
    List<RowReader.Get> requests;
    synchronized (this) {
      requests = List.copyOf(unsent);
      unsent.clear();
    }
    requests.forEach(this::command);
  }

  @Override
  void onEvent(RowReader.Event event) {
    if (event instanceof RowReader.Result(long token, RequestEvent<FoundRow> outcome)) {
      CompletableFuture<FoundRow> result = take(token);
      if (result != null && outcome instanceof RequestEvent.Done<FoundRow>(FoundRow found)) {
        result.complete(found);
      } else if (result != null && outcome instanceof RequestEvent.Failed<FoundRow> failed) {
        result.completeExceptionally(DurableFailure.of(failed.outcome(), failed.cause()));
      }
    } else {
      endIfIdle();
    }
  }

  private synchronized @Nullable CompletableFuture<FoundRow> take(long token) {
    return results.remove(token);
  }

  private synchronized void endIfIdle() {
    if (results.isEmpty()) {
      end();
    }
  }

  private synchronized List<CompletableFuture<FoundRow>> end() {
    isEnded = true;
    module.tables.onEnded(key, this);
    finish();
    List<CompletableFuture<FoundRow>> open = List.copyOf(results.values());
    results.clear();
    return open;
  }

  @Override
  void onInterrupted() {
    end().forEach(result -> result.completeExceptionally(DurableFailure.interrupted()));
  }

  @Override
  void abort() {
    end().forEach(result -> result.completeExceptionally(DurableFailure.stopped()));
  }
}
