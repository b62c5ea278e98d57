package io.kaiku.nats.server;

import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The limits that the connections of a gateway share. */
final class ClientLimits {
  private static final int MAX_CLIENTS = 16_384;

  /** The memory for the unsent output of all clients. */
  private static final long MAX_OUTPUT_BYTES = 128 << 20;

  /** The size of all messages that the bus has yet to finish. */
  private static final long MAX_BACKLOG_BYTES = 32 << 20;

  private final Set<Member> all = new LinkedHashSet<>();
  private final Set<Member> throttled = new LinkedHashSet<>();
  private long outputBytes;
  private long backlogBytes;

  /** A connection that counts towards the limits. */
  interface Member {
    long outputBytes();

    void dropAsSlow();

    /** Stops or resumes the input according to the backlog. */
    void updateThrottle();
  }

  void add(Member client) {
    all.add(client);
  }

  void remove(Member client) {
    all.remove(client);
    throttled.remove(client);
  }

  boolean hasClients() {
    return !all.isEmpty();
  }

  boolean isOverfull() {
    return all.size() > MAX_CLIENTS;
  }

  void addOutput(long bytes) {
    outputBytes += bytes;
  }

  /** Returns whether output memory is so scarce that messages must be flushed without batching. */
  boolean isOutputScarce() {
    return outputBytes > MAX_OUTPUT_BYTES / 2;
  }

  /**
   * Returns whether the hard limit on output is exceeded. A single task of the event loop can write
   * that much before {@link #dropLargestIfOverfull} runs.
   */
  boolean isOutputExhausted() {
    return outputBytes > MAX_OUTPUT_BYTES * 5 / 4;
  }

  /** Drops the client with the most unsent output if that of all clients is too large. */
  void dropLargestIfOverfull() {
    if (outputBytes > MAX_OUTPUT_BYTES) {
      Collections.max(all, Comparator.comparingLong(Member::outputBytes)).dropAsSlow();
    }
  }

  void addBacklog(long bytes) {
    boolean wasFull = isBacklogFull();
    backlogBytes += bytes;
    if (wasFull && !isBacklogFull()) {
      List<Member> waiting = List.copyOf(throttled);
      throttled.clear();
      waiting.forEach(Member::updateThrottle);
    }
  }

  /** Notifies a client once the shared backlog has room. */
  void awaitBacklog(Member client) {
    throttled.add(client);
  }

  boolean hasBacklog() {
    return backlogBytes > 0;
  }

  boolean isBacklogFull() {
    return backlogBytes > MAX_BACKLOG_BYTES;
  }
}
