package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What the topics of a store share: the disk, its reserve, the indexes, and a failure. */
final class Volume {

  /** An operation of the store that returns a result. */
  interface Call<T> {
    T call() throws IOException;
  }

  final Disk disk;
  final RandomGenerator random;
  final LogStore.Options options;
  final Reserve reserve;
  final IndexCache indexes;
  final ActiveIndexes activeIndexes;
  final RecordPrefetch readAhead = new RecordPrefetch();

  /** The index files that join the next sync. Nothing depends on them, so sealing does not wait. */
  final Set<String> unsyncedIndexes = new LinkedHashSet<>();

  /** The bytes that all state logs have recovered or appended, which measures the age of each. */
  long stateBytesLogged;

  private StoreException.@Nullable Failed failure;

  Volume(Disk disk, RandomGenerator random, LogStore.Options options) {
    this.disk = disk;
    this.random = random;
    this.options = options;
    this.reserve = new Reserve(disk, options.reserveBytes());
    this.indexes = new IndexCache(options.indexCacheBytes());
    this.activeIndexes =
        new ActiveIndexes(Math.max(options.indexCacheBytes(), options.segmentBytes() / 2));
  }

  /** Throws if the store has stopped. */
  void check() {
    if (failure != null) {
      throw new StoreException.Failed(String.valueOf(failure.getMessage()), failure.getCause());
    }
  }

  boolean isStopped() {
    return failure != null;
  }

  /** Runs an operation. Any failure but a lack of space stops the store. */
  <T> T call(Call<T> operation) {
    check();
    try {
      return operation.call();
    } catch (Disk.Full full) {
      throw new StoreException.Full(
          String.format(
              Locale.ROOT,
              "the store in %s has no space left (%s); free space, or shorten the retention",
              disk,
              full.getMessage()),
          full);
    } catch (StoreException.Failed refusal) {
      throw refusal;
    } catch (IOException | RuntimeException e) {
      throw stop("has stopped after an error (" + e + "); check the disk", e);
    } catch (Error e) {
      // The files and the memory may disagree now.
      stop("has stopped after an error (" + e + ")", e);
      throw e;
    }
  }

  void run(Reserve.Write operation) {
    call(
        () -> {
          operation.run();
          return true;
        });
  }

  /** Syncs files together. It does no I/O if there are none. */
  void sync(List<String> files) {
    check();
    if (!files.isEmpty()) {
      syncWithIndexes(files);
    }
  }

  void syncWithIndexes(List<String> files) {
    run(() -> disk.syncAll(Stream.concat(files.stream(), unsyncedIndexes.stream()).toList()));
    unsyncedIndexes.clear();
  }

  /** Makes all later operations fail, and returns their exception. */
  StoreException.Failed stop(String reason, @Nullable Throwable cause) {
    if (failure == null) {
      failure = new StoreException.Failed("the store in " + disk + " " + reason, cause);
    }
    return failure;
  }
}
