package io.kaiku.simkit;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.function.Consumer;

/**
 * Some of the peers of a simulation that is spread over threads or machines. Time passes in windows
 * no longer than the shortest way between two peers, so within one they cannot affect each other. A
 * peer takes its letters by time, sender and number: the outcome does not depend on which peers
 * share a shard.
 *
 * @param <B> what letters say
 */
public final class Shard<B> {
  /**
   * Something that happens to a peer; a timer is a letter to itself.
   *
   * @param number of the letters of its sender
   */
  public record Envelope<B>(long atMicros, int from, long number, int to, B body)
      implements Comparable<Envelope<B>> {
    @Override
    public int compareTo(Envelope<B> other) {
      if (atMicros != other.atMicros) {
        return Long.compare(atMicros, other.atMicros);
      }
      return from != other.from
          ? Integer.compare(from, other.from)
          : Long.compare(number, other.number);
    }
  }

  private final long windowMicros;
  private final Map<Long, List<Envelope<B>>> windows = new HashMap<>();

  /** What is left of this window for the peer whose turn it is. */
  private final PriorityQueue<Envelope<B>> turn = new PriorityQueue<>();

  private List<Envelope<B>> sent = new ArrayList<>();
  private long window = -1;

  public Shard(long windowMicros) {
    this.windowMicros = windowMicros;
  }

  /** Takes a letter of a peer of this shard. */
  public void send(Envelope<B> letter) {
    if (letter.to != letter.from) {
      sent.add(letter);
    } else if (letter.atMicros / windowMicros == window) {
      turn.add(letter);
    } else {
      receive(letter);
    }
  }

  /** Takes a letter to a peer of this shard, for a window that has not begun. */
  public void receive(Envelope<B> letter) {
    long due = letter.atMicros / windowMicros;
    if (due <= window) {
      throw new IllegalArgumentException("a letter is faster than a window: " + letter);
    }
    windows.computeIfAbsent(due, first -> new ArrayList<>()).add(letter);
  }

  /** Lets the next window pass, and returns the letters to other peers, for {@link #receive}. */
  public List<Envelope<B>> advance(Consumer<Envelope<B>> reader) {
    List<Envelope<B>> due = Objects.requireNonNullElse(windows.remove(++window), List.of());
    long[] byPeer = new long[due.size()];
    Arrays.setAll(byPeer, i -> (long) due.get(i).to << 32 | i);
    Arrays.sort(byPeer);
    for (int i = 0; i < byPeer.length; i++) {
      turn.add(due.get((int) byPeer[i]));
      if (i + 1 == byPeer.length || byPeer[i + 1] >>> 32 != byPeer[i] >>> 32) {
        while (!turn.isEmpty()) {
          reader.accept(turn.remove());
        }
      }
    }
    List<Envelope<B>> posted = sent;
    sent = new ArrayList<>(posted.size());
    return posted;
  }
}
