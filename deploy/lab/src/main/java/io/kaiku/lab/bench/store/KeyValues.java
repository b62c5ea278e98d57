package io.kaiku.lab.bench.store;

import java.util.List;
import java.util.concurrent.CompletionStage;

/** The tables or buckets of the system that is measured. */
interface KeyValues {
  void create(String table) throws Exception;

  /** Writes keys without waiting. The stage completes when the last write is acknowledged. */
  CompletionStage<?> put(String table, List<String> keys, List<byte[]> values);

  /** Reads a key from the servers, and returns the size of its value. */
  int get(String table, String key) throws Exception;

  /** Loads a table into a map that follows its changes, and returns the number of its keys. */
  int load(String table) throws Exception;

  /** Reports each later change of a table. */
  void watch(String table, Runnable onChange) throws Exception;
}
