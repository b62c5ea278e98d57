package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Delays tasks until this keeper has applied all that was acknowledged before them. A barrier is an
 * entry that is committed for this purpose. Reading the log would not be enough, because a deposed
 * leader may still answer reads, but cannot commit.
 */
final class Barriers {
  /** Beyond this limit, the tasks of clients are dropped, and the clients repeat their requests. */
  private static final int MAX_WAITING = 4_096;

  private static final int MAX_WAITING_PER_PEER = 512;
  private static final long RETRY_MS = 1_000;

  private final GroupContext context;
  private final Proposer proposer;

  /** The tasks that wait for the token, and those that have come after it was chosen. */
  private final Map<Object, Runnable> current = new LinkedHashMap<>();

  private final Map<Object, Runnable> next = new LinkedHashMap<>();
  private final Map<PeerId, Integer> nextByClient = new HashMap<>();
  private long token;
  private long retryMs;

  Barriers(GroupContext context, Proposer proposer) {
    this.context = context;
    this.proposer = proposer;
  }

  /**
   * Runs a task after the next barrier. At most one task per key waits, and the task is dropped if
   * no leader is known.
   */
  void await(Object key, Runnable task) {
    if (context.leader() != null && !current.containsKey(key)) {
      next.put(key, task);
    }
  }

  /** Runs a client's task after the next barrier, like {@link #await}, if the limits allow it. */
  void awaitFor(PeerId client, Object key, Runnable task) {
    if (context.leader() != null && hasRoomFor(client) && !isAwaited(key)) {
      nextByClient.merge(client, 1, Integer::sum);
      next.put(key, task);
    }
  }

  boolean hasRoomFor(PeerId client) {
    return next.size() < MAX_WAITING && nextByClient.getOrDefault(client, 0) < MAX_WAITING_PER_PEER;
  }

  boolean isAwaited(Object key) {
    return current.containsKey(key) || next.containsKey(key);
  }

  /** Proposes a command, unless one with an equal key is on its way. */
  void proposeOnce(Object key, LogCommand command) {
    if (!isAwaited(key)) {
      proposer.add(command);
      await(key, () -> {});
    }
  }

  /** Returns the token that the leader should commit, or 0. */
  long token() {
    return token;
  }

  boolean hasUnrequested() {
    return token == 0 && !next.isEmpty();
  }

  /**
   * Requests a barrier if one is needed. Returns whether a pulse must carry a new token to the
   * leader.
   */
  boolean request() {
    boolean isNew = hasUnrequested();
    if (isNew) {
      token = context.random.nextLong() | 1;
      current.putAll(next);
      next.clear();
      nextByClient.clear();
    }
    if (token != 0 && context.leads() && (isNew || context.nowMs >= retryMs)) {
      retryMs = context.nowMs + RETRY_MS;
      proposer.add(new LogCommand.Barrier(token));
    }
    return isNew && !context.leads();
  }

  void onApplied(long applied) {
    if (applied == token) {
      token = 0;
      List<Runnable> tasks = List.copyOf(current.values());
      current.clear();
      tasks.forEach(Runnable::run);
    }
  }
}
