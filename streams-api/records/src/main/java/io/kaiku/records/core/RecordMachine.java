package io.kaiku.records.core;

import io.kaiku.kademlia.core.Key;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.records.core.RecordMessage.Response;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Shared records on one peer. It runs the caller's reads and writes, renews the peer's own entries,
 * and as a server stores records and replicates them to the servers that are now closest. The actor
 * performs the DHT lookups, on {@link RecordEvent.FindServers}.
 *
 * <p>Entries carry wall-clock times, so {@code nowMs} must count from the epoch.
 */
public final class RecordMachine
    implements Machine<RecordCommand, RecordMessage, RecordTimer, RecordEvent> {
  /** The time in which a server replicates each of its records once, if the next limit allows. */
  static final long REPLICATION_INTERVAL_MS = 3_600_000;

  /** Limits the lookups that a flood of records can cause. */
  private static final long MIN_REPLICATION_PAUSE_MS = 1_000;

  private static final long RENEWAL_CHECK_MS = 60_000;

  /** The number of recently read records that are kept, so that a read fetches only changes. */
  static final int CACHED_RECORDS = 32;

  /**
   * The parameters of the state machine.
   *
   * @param replicas k of the DHT
   * @param maxEntries the capacity of the store; 0 for a peer that is not a server
   */
  public record Config(int replicas, int maxEntries) {}

  /** A request in flight. */
  private record Exchange(RecordOperation operation, int round, PeerId server) {}

  private final PeerId self;
  private final Config config;
  private final SignedEntry.Verifier verifier;
  private final RandomGenerator random;
  private final Renewals renewals;
  private final WriteOperation.Author author;
  private final SlotStore store;
  private final RecordServer server;
  private final OperationQueue queue = new OperationQueue();
  private final LinkedHashMap<RecordKey, SlotMap> cache = new LinkedHashMap<>(16, 0.75f, true);

  // What each pending lookup, timer and request belongs to, by its number.
  private final Map<Long, RecordOperation> lookingUp = new LinkedHashMap<>();
  private final Map<Long, RecordOperation> timed = new LinkedHashMap<>();
  private final Map<Long, Exchange> exchanges = new LinkedHashMap<>();

  /** Starts at random, because a lookup can complete after the actor has restarted. */
  private long lastNumber;

  private boolean isRenewalScheduled;
  private boolean isReplicationScheduled;
  private @Nullable RecordOperation replication;
  private Bytes lastReplicated;

  /**
   * Creates the state machine.
   *
   * @param identity the local peer, which signs its entries
   * @param renewals the entries that an earlier incarnation has written
   */
  public RecordMachine(
      Identity identity,
      Config config,
      Renewals renewals,
      SignedEntry.Verifier verifier,
      RandomGenerator random) {
    this.self = identity.peerId();
    this.config = config;
    this.verifier = verifier;
    this.random = random;
    this.renewals = renewals;
    this.author = new WriteOperation.Author(identity, renewals, random);
    this.store = new SlotStore(config.maxEntries);
    this.server = new RecordServer(self, store, verifier);
    this.lastNumber = random.nextLong();
    // Servers start their sweeps at different keys, and so do not repair the same record at once.
    this.lastReplicated = Key.of(self).bytes();
  }

  /** Restores an entry of an earlier run, and returns whether the server has accepted it. */
  public boolean restore(
      SignedEntry entry, Origin origin, long nowMs, Consumer<RecordEvent> events) {
    return entry.version().isLive(nowMs) && store.put(entry, origin, events) == ServerOutcome.OK;
  }

  /** Returns the number of entries that the server stores. */
  public int storedEntries() {
    return store.entryCount();
  }

  /** Returns the number of records that the server stores. */
  public int storedRecords() {
    return store.recordCount();
  }

  @Override
  public void handle(
      In<RecordCommand, RecordMessage, RecordTimer> in,
      long nowMs,
      Outbox<RecordMessage, RecordTimer, RecordEvent> out) {
    var step = new Step(nowMs, out);
    switch (in) {
      case In.Do<RecordCommand, RecordMessage, RecordTimer>(var command) ->
          onCommand(command, step);
      case In.PeerUp<RecordCommand, RecordMessage, RecordTimer>(var peer, var link) ->
          server.connected(peer, link.address());
      case In.PeerDown<RecordCommand, RecordMessage, RecordTimer>(var peer) ->
          server.disconnected(peer);
      case In.Asked<RecordCommand, RecordMessage, RecordTimer>(var from, long id, var request) ->
          out.reply(id, server.serve(from, request, nowMs, out::emit));
      case In.Answered<RecordCommand, RecordMessage, RecordTimer>(long id, Response response) ->
          onResponse(id, response, step);
      case In.Failed<RecordCommand, RecordMessage, RecordTimer>(long id, var reason) -> {
        Exchange exchange = exchanges.remove(id);
        if (exchange != null) {
          resume(
              exchange.operation,
              operation -> operation.onFailure(exchange.round, exchange.server, reason, step));
        }
      }
      case In.Fired<RecordCommand, RecordMessage, RecordTimer>(var timer) -> onTimer(timer, step);
      default -> throw in.unexpected();
    }
    while (!step.localResponses.isEmpty()) {
      step.localResponses.remove().run();
    }
    for (var operation = queue.next(); operation != null; operation = queue.next()) {
      lookingUp.put(++lastNumber, operation);
      out.emit(new RecordEvent.FindServers(lastNumber, operation.key.hash()));
    }
    scheduleMaintenance(out);
  }

  private void onCommand(RecordCommand command, Step step) {
    switch (command) {
      case RecordCommand.Start() -> {}
      case RecordCommand.Read(long requestId, var key) ->
          queue.add(new ReadOperation(requestId, key, cached(key), verifier));
      case RecordCommand.Write(long requestId, var grant, var value) -> {
        var write = new WriteOperation(requestId, grant, value, author, verifier);
        if (write.checkGrant(step)) {
          queue.add(write);
        }
      }
      case RecordCommand.Release(var slot) -> renewals.release(slot);
      case RecordCommand.ServersFound(long number, var servers) ->
          afterLookup(number, operation -> operation.start(withSelf(operation.key, servers), step));
      case RecordCommand.LookupFailed(long number, var cause) ->
          afterLookup(
              number,
              operation ->
                  operation.abort(
                      cause, "check that a seed is reachable and leads to a DHT server", step));
    }
  }

  /** Returns what the local peer knows of a record. It includes the peer's own writes. */
  private SlotMap cached(RecordKey key) {
    SlotMap known = cache.computeIfAbsent(key, first -> new SlotMap());
    if (cache.size() > CACHED_RECORDS) {
      cache.pollFirstEntry();
    }
    renewals.entriesOf(key).forEach(known::merge);
    return known;
  }

  /** Adds the local peer if it is one of the closest servers, which a lookup never returns. */
  private List<PeerId> withSelf(RecordKey key, List<PeerId> remote) {
    if (config.maxEntries == 0) {
      return remote;
    }
    List<PeerId> servers = new ArrayList<>(remote);
    if (remote.size() < config.replicas) {
      servers.add(self);
    } else if (Key.of(key.hash()).compareDistances(Key.of(self), Key.of(remote.getLast())) < 0) {
      servers.set(servers.size() - 1, self);
    }
    return servers;
  }

  private void afterLookup(long number, Consumer<RecordOperation> action) {
    RecordOperation operation = lookingUp.remove(number);
    if (operation != null) {
      run(operation, action);
    }
  }

  private void onResponse(long id, Response response, Step step) {
    Exchange exchange = exchanges.remove(id);
    if (exchange != null) {
      resume(
          exchange.operation,
          operation -> operation.onResponse(exchange.round, exchange.server, response, step));
    }
  }

  /** Passes an input to an operation, unless that has finished. */
  private void resume(@Nullable RecordOperation operation, Consumer<RecordOperation> action) {
    if (operation != null && operation.isWaiting()) {
      run(operation, action);
    }
  }

  private void run(RecordOperation operation, Consumer<RecordOperation> action) {
    action.accept(operation);
    if (!operation.isWaiting()) {
      queue.finished(operation);
      replication = operation.equals(replication) ? null : replication;
    }
  }

  private void onTimer(RecordTimer timer, Step step) {
    switch (timer) {
      case RecordTimer.RoundTimeout(long number, int round) ->
          resume(timed.remove(number), operation -> operation.onTimeout(round, step));
      case RecordTimer.Renew() -> {
        isRenewalScheduled = false;
        for (SignedEntry entry : renewals.due(step.nowMs, step::emit)) {
          if (!queue.hasWrite(entry.slotId())) {
            queue.add(
                new WriteOperation(
                    RecordOperation.BACKGROUND, entry.grant(), entry.value(), author, verifier));
          }
        }
      }
      case RecordTimer.Replicate() -> {
        isReplicationScheduled = false;
        store.expire(step.nowMs, step::emit);
        replicateNext();
      }
    }
  }

  /** Starts a read that begins with the stored entries, and so repairs servers that lack them. */
  private void replicateNext() {
    RecordKey key = store.recordAfter(lastReplicated);
    if (key != null && replication == null) {
      lastReplicated = key.hash();
      var known = new SlotMap();
      store.replica(key.hash()).entries().forEach(known::merge);
      replication = new ReadOperation(RecordOperation.BACKGROUND, key, known, verifier);
      queue.add(replication);
    }
  }

  private void scheduleMaintenance(Outbox<RecordMessage, RecordTimer, RecordEvent> out) {
    if (!isRenewalScheduled && renewals.size() > 0) {
      isRenewalScheduled = true;
      out.after(RENEWAL_CHECK_MS, new RecordTimer.Renew());
    }
    if (!isReplicationScheduled && store.recordCount() > 0) {
      isReplicationScheduled = true;
      // Uniform from zero, so that the servers of a new record do not all wait for an hour.
      long pauseMs = random.nextLong(2 * REPLICATION_INTERVAL_MS) / store.recordCount();
      out.after(Math.max(MIN_REPLICATION_PAUSE_MS, pauseMs), new RecordTimer.Replicate());
    }
  }

  /** The effects of one input. */
  private final class Step implements RecordOperation.Effects {
    final long nowMs;
    final Outbox<RecordMessage, RecordTimer, RecordEvent> out;

    /** The responses of the local server, which are handled when the operation has returned. */
    final Deque<Runnable> localResponses = new ArrayDeque<>(0);

    Step(long nowMs, Outbox<RecordMessage, RecordTimer, RecordEvent> out) {
      this.nowMs = nowMs;
      this.out = out;
    }

    @Override
    public long nowMs() {
      return nowMs;
    }

    @Override
    public void send(RecordOperation operation, PeerId to, RecordMessage request) {
      long id = ++lastNumber;
      exchanges.put(id, new Exchange(operation, operation.round(), to));
      if (to.equals(self)) {
        localResponses.add(
            () -> onResponse(id, server.serve(self, request, nowMs, out::emit), this));
      } else {
        out.ask(to, id, request);
      }
    }

    @Override
    public void startTimer(RecordOperation operation, long delayMs) {
      timed.put(++lastNumber, operation);
      out.after(delayMs, new RecordTimer.RoundTimeout(lastNumber, operation.round()));
    }

    @Override
    public void emit(RecordEvent event) {
      out.emit(event);
    }
  }
}
