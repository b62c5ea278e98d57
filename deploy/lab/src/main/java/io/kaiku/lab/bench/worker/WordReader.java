package io.kaiku.lab.bench.worker;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** Reads the arguments of a worker or of one of its commands, in their order. */
public final class WordReader {
  private final Deque<String> words;

  public WordReader(String... words) {
    this.words = new ArrayDeque<>(List.of(words));
  }

  public boolean hasMore() {
    return !words.isEmpty();
  }

  public String text() {
    return words.remove();
  }

  public int integer() {
    return Integer.parseInt(text());
  }

  public long number() {
    return Long.parseLong(text());
  }

  /** Returns the words that have not been read. */
  public List<String> rest() {
    return List.copyOf(words);
  }
}
