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
 * The event queue for a subset of the peers in a parallel discrete-event simulation.
 *
 * <p>Time advances in windows that are no longer than the minimum latency between two peers
 * (conservative synchronization), so peers cannot affect each other within a window. Each peer
 * receives its messages ordered by time, sender and sequence number. The result therefore does not
 * depend on how the peers are partitioned.
 *
 * @param <B> the type of the message bodies
 */
public final class PartitionEventQueue<B> {
  /**
   * A message that is delivered to a peer at a given time. A timer is a message from a peer to
   * itself.
   *
   * @param number the sender's sequence number for this message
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

  /**
   * The undelivered messages to the peer that is being processed that are due in the current window
   * of simulated time.
   */
  private final PriorityQueue<Envelope<B>> currentPeerQueue = new PriorityQueue<>();

  private List<Envelope<B>> sent = new ArrayList<>();
  private long window = -1;

  public PartitionEventQueue(long windowMicros) {
    this.windowMicros = windowMicros;
  }

  /** Queues a message that a peer of this partition has sent. */
  public void send(Envelope<B> envelope) {
    if (envelope.to != envelope.from) {
      sent.add(envelope);
    } else if (envelope.atMicros / windowMicros == window) {
      currentPeerQueue.add(envelope);
    } else {
      receive(envelope);
    }
  }

  /**
   * Queues a message for a peer of this partition. Its delivery time must lie in a window of
   * simulated time that has not started.
   */
  public void receive(Envelope<B> envelope) {
    long due = envelope.atMicros / windowMicros;
    if (due <= window) {
      throw new IllegalArgumentException(
          "message is due in a window that has already started: " + envelope);
    }
    windows.computeIfAbsent(due, unused -> new ArrayList<>()).add(envelope);
  }

  /**
   * Delivers the messages of the next window to {@code handler}. Returns the messages that were
   * sent to other peers, which the caller must pass to {@link #receive} on the recipients' queues.
   */
  public List<Envelope<B>> advance(Consumer<Envelope<B>> handler) {
    List<Envelope<B>> due = Objects.requireNonNullElse(windows.remove(++window), List.of());
    long[] byPeer = new long[due.size()];
    Arrays.setAll(byPeer, i -> (long) due.get(i).to << 32 | i);
    Arrays.sort(byPeer);
    for (int i = 0; i < byPeer.length; i++) {
      currentPeerQueue.add(due.get((int) byPeer[i]));
      if (i + 1 == byPeer.length || byPeer[i + 1] >>> 32 != byPeer[i] >>> 32) {
        while (!currentPeerQueue.isEmpty()) {
          handler.accept(currentPeerQueue.remove());
        }
      }
    }
    List<Envelope<B>> outgoing = sent;
    sent = new ArrayList<>(outgoing.size());
    return outgoing;
  }
}
