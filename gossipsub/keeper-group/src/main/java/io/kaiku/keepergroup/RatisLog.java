package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.apache.ratis.util.FileUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A group log whose thread recovers the directory, runs a server on it, and starts again when that
 * stops.
 */
final class RatisLog implements GroupLog, RaftTransport.Responder {
  private static final Logger LOG = LoggerFactory.getLogger(RatisLog.class);
  private static final SecureRandom RANDOM = new SecureRandom();
  private static final long MAX_RETRY_MS = 8_000;
  private static final long SNAPSHOT_RETRY_MS = 5_000;
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(15);

  /** The space without which a failed log is not reopened. */
  private static final long MIN_FREE_BYTES = 16 << 20;

  /** The directories in use. The thread of a closed log may still wait for its disk. */
  private static final Set<Path> IN_USE = ConcurrentHashMap.newKeySet();

  /** See {@link GroupLog.Factory#open}. */
  record Options(
      PeerId self,
      Bytes group,
      boolean founds,
      long appliedIndex,
      RatisSettings settings,
      Optional<Path> store) {}

  private final LogDirectory directory;
  private final Options options;
  private final StallGuard transport;
  private final Runnable wakeUp;
  private final LogEvents events;
  private final Headroom headroom;
  private final Thread thread =
      Thread.ofPlatform().daemon().name("kaiku-raft").unstarted(this::run);
  private final Semaphore signal = new Semaphore(0);
  private final AtomicReference<@Nullable Snapshot> unsaved = new AtomicReference<>();
  private final LogThrottle failureLog = new LogThrottle();
  private final LogThrottle snapshotLog = new LogThrottle();
  private volatile Set<PeerId> allowed = Set.of();
  private volatile @Nullable LogServer server;
  private volatile @Nullable String failure;
  private volatile boolean isFull;
  private volatile boolean closed;

  // Only the log's thread uses the following fields.
  private boolean mayFound;
  private long nextSnapshotMs = nowMs();

  private RatisLog(
      LogDirectory directory, Options options, RaftTransport transport, Runnable wakeUp) {
    this.directory = directory;
    this.options = options;
    this.transport = new StallGuard(transport);
    this.wakeUp = wakeUp;
    this.events = new LogEvents(wakeUp);
    this.headroom = new Headroom(directory, options.store);
    // Founding a group again would give it a second history.
    this.mayFound = options.founds && options.appliedIndex == 0;
  }

  static RatisLog open(
      LogDirectory directory, Options options, RaftTransport transport, Runnable wakeUp) {
    if (options.group.size() != ID_BYTES) {
      throw new IllegalArgumentException("the ID of a group must have " + ID_BYTES + " bytes");
    }
    var log = new RatisLog(directory, options, transport, wakeUp);
    transport.listen(log);
    // Ratis finds the transport through this loader.
    log.thread.setContextClassLoader(RatisLog.class.getClassLoader());
    log.thread.start();
    return log;
  }

  private void run() {
    long retryMs = 0;
    while (!closed) {
      long startMs = nowMs();
      try {
        runServer();
      } catch (IOException | RuntimeException | Error e) {
        report(e);
      }
      if (failure != null) {
        retryMs =
            Math.clamp(2 * retryMs - (nowMs() - startMs), ServerWatchdog.CHECK_MS, MAX_RETRY_MS);
        pause(retryMs);
        while (!closed && lacksSpace()) {
          pause(ServerWatchdog.CHECK_MS);
        }
      }
    }
  }

  private void runServer() throws IOException {
    if (!IN_USE.add(directory.root())) {
      throw new IOException("an earlier log has not released the directory");
    }
    try {
      var fate = new ServerFate();
      fate.onStop(signal::release);
      LogRecovery.Result log = recover();
      try (var storage = new LogStorage(directory, log, options.settings.segmentBytes())) {
        serve(
            new LogServer(
                storage,
                options.settings.properties(directory.ratis(), log.isAlone()),
                transport,
                events,
                fate),
            log.snapshot());
      }
      if (fate.cause() instanceof ServerFate.Removed) {
        setAside("the group has removed it");
      }

    } finally {
      IN_USE.remove(directory.root());
      transport.log.unwatch(); // Checking a long log takes its time.
    }
  }

  /** Returns the existing log if it is intact, and otherwise an empty one. */
  private LogRecovery.Result recover() throws IOException {
    long appliedIndex = Math.max(options.appliedIndex, events.polledIndex());
    try {
      directory.restrict();
      ReplicaIdentity found = directory.identity();
      if (found != null && !found.group().equals(options.group)) {
        setAside("it belongs to another group");
      } else if (found != null) {
        mayFound = false;
        if (found.voter().peer().equals(options.self)) {
          return new LogRecovery(directory, found).recover(appliedIndex);
        }
        setAside("it belongs to the keeper " + found.voter().peer());
      }
    } catch (DamagedLogException e) {
      mayFound = false;
      setAside(String.valueOf(e.getMessage()));
    }
    var voter = new Voter(options.self, RANDOM.nextLong(1, Long.MAX_VALUE));
    var identity = new ReplicaIdentity(options.group, voter, mayFound, appliedIndex);
    directory.create(identity);
    mayFound = false;
    return new LogRecovery(directory, identity).recover(appliedIndex);
  }

  private void setAside(String reason) throws IOException {
    directory.setAside();
    LOG.warn(
        "this keeper's copy of the group's log has been moved to {}, because {}{}",
        directory.aside(),
        reason,
        mayFound ? "" : "; the keeper has no vote until a leader has sent it a new copy");
  }

  private void serve(LogServer current, @Nullable SnapshotFile snapshot) throws IOException {
    ServerFate fate = current.fate;
    try {
      server = current;
      current.start(snapshot);
      if (failure != null) {
        failure = null;
        LOG.info("the group's log in {} is open again", directory.root());
      }
      wakeUp.run();
      while (!closed && !fate.isStopped()) {
        writeSnapshot(current);
        current.check();
        if (current.isWriting()) {
          transport.log.record();
        }
        headroom.sample();
        var unused = signal.tryAcquire(ServerWatchdog.CHECK_MS, TimeUnit.MILLISECONDS);
      }
      if (!fate.isStopped()) {
        current.resign();
        writeSnapshot(current);
      }
    } catch (IOException | InterruptedException | RuntimeException | Error e) {
      fate.fail(e);
    }
    fate.stop(new ServerFate.Reload());
    server = null;
    if (fate.cause() instanceof ServerFate.Failed(Throwable error)) {
      report(error);
    }
    current.close();
  }

  private void writeSnapshot(LogServer current) {
    Snapshot snapshot = unsaved.get();
    try {
      if (snapshot != null && nowMs() >= nextSnapshotMs && current.machine.save(snapshot)) {
        unsaved.compareAndSet(snapshot, null);
      }
    } catch (IOException e) {
      nextSnapshotMs = nowMs() + SNAPSHOT_RETRY_MS;
      if (snapshotLog.record(1, nowMs()) > 0) {
        LOG.warn(
            "the group's log in {} grows, because a snapshot cannot be saved: {}; check the disk"
                + " and its free space",
            directory.root(),
            describe(e));
      }
    }
  }

  /**
   * Returns whether the disk is too full to open the log. If so, it deletes the copy that has been
   * set aside, so that the next call may find enough space.
   */
  private boolean lacksSpace() {
    try {
      if (directory.volume().usableBytes(directory.root()) >= MIN_FREE_BYTES) {
        return false;
      }
      if (Files.exists(directory.aside())) {
        LOG.warn("the disk is full, so the old log in {} is deleted", directory.aside());
        FileUtils.deleteFully(directory.aside());
      }
      return true;
    } catch (IOException e) {
      // The next attempt to open the log reports the cause.
      return false;
    }
  }

  private void report(Throwable error) {
    isFull = lacksSpace();
    String remedy =
        isFull
            ? "it reopens when "
                + (MIN_FREE_BYTES >> 20)
                + " MiB are free, so enlarge the disk, or delete a topic while a majority works"
            : "the keeper tries to reopen it, and if that keeps failing, correct the cause or let"
                + " the keeper rejoin";
    failure =
        "the group's log in "
            + directory.root()
            + " has failed: "
            + describe(error)
            + "; "
            + remedy;
    if (failureLog.record(1, nowMs()) > 0) {
      LOG.error("{}", failure);
    }
    LOG.debug("the cause of the log's failure", error);
    wakeUp.run();
  }

  private static String describe(Throwable error) {
    Throwable cause = error.getCause();
    if (cause != null) {
      return describe(cause);
    }
    return error.getClass() == IOException.class || error instanceof DamagedLogException
        ? Causes.describe(error)
        : error.toString();
  }

  /** Waits for some time, or until the log is closed. */
  private void pause(long millis) {
    signal.drainPermits();
    try {
      var unused = closed || signal.tryAcquire(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      // Only close() ends this thread.
    }
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  @Override
  public boolean accepts(PeerId peer) {
    LogServer current = server;
    return allowed.contains(peer) || (current != null && current.hasVoter(peer));
  }

  @Override
  public List<Bytes> respond(PeerId from, List<Bytes> requests, BooleanSupplier isCurrent) {
    LogServer current = server;
    if (current != null && accepts(from)) {
      return current.inbound.respond(from, requests, isCurrent);
    }
    String reason =
        current == null ? "its log is not open" : "it does not know this keeper as a member";
    return Collections.nCopies(requests.size(), RaftFrames.refusal(reason));
  }

  @Override
  public void onReceiving(PeerId from) {
    Optional.ofNullable(server).ifPresent(current -> current.onReceiving(from));
  }

  @Override
  public @Nullable Event poll() {
    return events.poll();
  }

  @Override
  public long replica() {
    LogServer current = server;
    return current == null ? 0 : current.replica();
  }

  @Override
  public boolean isWithin(long replica, long term) {
    LogServer current = server;
    return current != null && current.replica() == replica && current.isWithin(term);
  }

  @Override
  public boolean isCurrent(long term) {
    LogServer current = server;
    return current != null && current.hasDeliveredAll(term) && events.isEmpty();
  }

  @Override
  public Optional<String> failure() {
    return failure == null && transport.log.hangs()
        ? Optional.of("the group's log in " + directory.root() + " hangs; check the disk")
        : Optional.ofNullable(failure);
  }

  @Override
  public void keepAlive() {
    transport.keeper.record();
  }

  @Override
  public boolean isFull() {
    return failure != null && isFull;
  }

  @Override
  public Condition condition() {
    if (transport.log.hangs()) {
      return Condition.HUNG;
    }
    LogServer current = server;
    if (current != null && current.isBlank()) {
      return Condition.BLANK;
    }
    return headroom.isUsed() ? Condition.LOW_ON_SPACE : Condition.NORMAL;
  }

  @Override
  public int preferredEntryBytes() {
    return EntrySize.PREFERRED;
  }

  @Override
  public void propose(long term, Bytes entry) {
    if (entry.size() > MAX_ENTRY_BYTES) {
      throw new IllegalArgumentException(
          "an entry of " + entry.size() + " bytes exceeds the limit of " + MAX_ENTRY_BYTES);
    }
    LogServer current = server;
    if (current == null) {
      events.onDropped();
    } else {
      current.propose(term, entry);
    }
  }

  @Override
  public void saveSnapshot(long index, Bytes tables) {
    unsaved.updateAndGet(
        other -> other != null && other.index() >= index ? other : new Snapshot(index, tables));
  }

  @Override
  public void setVoters(Voters from, Voters to) {
    Optional.ofNullable(server).ifPresent(current -> current.setVoters(from, to));
  }

  @Override
  public void handOver(Voter successor) {
    Optional.ofNullable(server).ifPresent(current -> current.handOver(RaftIds.of(successor)));
  }

  @Override
  public void allow(Set<PeerId> peers) {
    allowed = Set.copyOf(peers);
  }

  @Override
  public void close() {
    closed = true;
    signal.release();
    try {
      if (!thread.join(CLOSE_TIMEOUT)) {
        LOG.warn("the group's log in {} is still closing; check the disk", directory.root());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    transport.close();
  }
}
