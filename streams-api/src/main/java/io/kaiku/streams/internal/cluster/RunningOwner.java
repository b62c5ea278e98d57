package io.kaiku.streams.internal.cluster;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.OwnerClient;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.OwnerMachine;
import io.kaiku.durable.core.consume.Tenure;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.internal.peer.PeerRuntime;
import io.kaiku.streams.observe.BusObserver;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Keeps this peer among the candidates for a name, and gives each term a thread. After ten seconds
 * without its keepers it joins anew, because they or their topic may have been replaced.
 */
public final class RunningOwner implements Owner, DurableRuntime.Candidate {
  private static final Logger LOG = LoggerFactory.getLogger(Owner.class);
  private static final Backoff RETRIES = new Backoff(250, 4_000);

  /** How long a stop waits for the keepers after all work has returned. */
  private static final long RELEASE_MS = 2_000;

  private static final ThreadLocal<@Nullable RunningOwner> CURRENT = new ThreadLocal<>();

  private final PeerRuntime peer;
  private final DurableRuntime runtime;
  private final OwnedName name;
  private final Duty duty;
  private final Counters counters;
  private final LogThrottle waitLog = new LogThrottle();
  private final Map<Tenure, RunningTerm> running = new ConcurrentHashMap<>();
  private final AtomicReferenceArray<@Nullable RunningTerm> byBucket =
      new AtomicReferenceArray<>(BucketOffsets.BUCKETS);
  private final CompletableFuture<Void> stopping = new CompletableFuture<>();
  private final CompletableFuture<Done> ended = new CompletableFuture<>();
  private volatile CompletableFuture<Done> ready = new CompletableFuture<>();
  private volatile @Nullable Session session;
  private volatile boolean isPaused;

  /**
   * Whether it has had a term, or has stood by for so long that the keepers must have admitted it.
   */
  private volatile boolean isEstablished;

  private volatile String problem = "";

  /** What an owner is for. */
  public interface Duty {
    /** Returns the site whose keepers decide. It may block, and throw a {@link DurableFailure}. */
    String site();

    /** Works for a term, which is handed over when this has returned. It must await the end. */
    void serve(RunningTerm term);

    default void onClockAdvanced() {}
  }

  /** Creates an owner, which {@link #start} must follow. */
  public RunningOwner(Peer peer, OwnedName name, Duty duty) {
    this.peer = peer.runtime();
    this.runtime = this.peer.durable();
    this.name = name;
    this.duty = duty;
    this.counters = this.peer.counters("cluster");
  }

  public RunningOwner start() {
    if (runtime.isShuttingDown()) {
      throw new KaikuException.Stopped("becoming a candidate for " + name.subscription());
    }
    runtime.candidates().add(this);
    addGauge("terms", () -> Long.bitCount(buckets()));
    Thread.ofVirtual().name("kaiku-owner").start(this::run);
    return this;
  }

  /** Exports a number until this owner has ended. */
  public void addGauge(String what, LongSupplier value) {
    onEnded(
        Metrics.gauge(
            MetricNames.CLUSTER,
            Map.of(
                "peer",
                Metrics.peerTag(peer.handle().id()),
                "name",
                name.subscription(),
                "what",
                what),
            value));
  }

  /** Runs an action when this owner has ended. */
  public void onEnded(Runnable action) {
    var unused = ended.whenComplete((done, failure) -> action.run());
  }

  /** Marks this thread as one that a stop waits for, so that it does not wait for the stop. */
  public void adoptThread() {
    CURRENT.set(this);
  }

  private void run() {
    try {
      for (int failures = 0; !stopping.isDone(); ) {
        try {
          join();
          failures = 0;
        } catch (DurableFailure e) {
          onFailed(e);
          failures++;
        }
        stopping
            .copy()
            .completeOnTimeout(null, RETRIES.delayMs(failures), TimeUnit.MILLISECONDS)
            .join();
      }
    } finally {
      finish(null);
    }
  }

  /** Runs one session to its end. */
  private void join() {
    String site = duty.site();
    await(runtime.module().catalogue().declareForOwners(site));
    var current = new Session(site);
    session = current;
    if (stopping.isDone()) {
      current.client.stop();
    } else if (isPaused) {
      current.client.pause(true);
    }
    long startMs = runtime.tools().clock().nowMs();
    MemberEvent last = current.last.join();
    if (ready.state() == Future.State.SUCCESS
        && runtime.tools().clock().nowMs() - startMs > Leases.DURATION_MS) {
      isEstablished = true;
    }
    current.awaitWork();
    if (last instanceof MemberEvent.Failed(String cause, boolean isDenied)) {
      throw new DurableFailure(DurableFailure.Kind.UNAVAILABLE, cause, isDenied);
    }
  }

  /** Waits for a request, unless this owner is stopped first. It throws {@link DurableFailure}. */
  public <T> T await(CompletableFuture<T> request) {
    CompletableFuture.anyOf(request, stopping).handle((done, failure) -> true).join();
    if (request.cancel(false)) {
      throw DurableFailure.stopped();
    }
    if (request.isCompletedExceptionally()) {
      throw ApiFutures.cause(request.exceptionNow()) instanceof DurableFailure known
          ? known
          : new DurableFailure(
              DurableFailure.Kind.UNAVAILABLE, Causes.describe(request.exceptionNow()));
    }
    return request.resultNow();
  }

  /** A refusal ends only a new candidate. An established one outlasts a wrong policy. */
  private void onFailed(DurableFailure failure) {
    if (failure.kind() == DurableFailure.Kind.STOPPED) {
      stopping.complete(null);
      return;
    }
    boolean hasJoined = ready.state() == Future.State.SUCCESS;
    DurableException translated = translate(failure);
    problem = Causes.describe(failure);
    if (!isEstablished && translated instanceof DurableException.Refused) {
      fail(translated);
      return;
    }
    if (!hasJoined) {
      CompletableFuture<Done> waiting = ready;
      ready = new CompletableFuture<>();
      waiting.completeExceptionally(translated);
    }
    if (waitLog.record(1, System.nanoTime() / 1_000_000) > 0) {
      LOG.warn("{}", translated.getMessage());
    }
  }

  private DurableException translate(DurableFailure failure) {
    String text = "this peer cannot own " + name.subscription() + ": " + Causes.describe(failure);
    if (failure.isDenied()) {
      return new DurableException.Refused(
          text,
          "grant it the right '"
              + Permission.consume(OwnedName.TOPIC + "*", name.subscription())
              + "', or begin a leader's name with that of its service and a dot",
          true);
    }
    return failure.isRefused()
        ? new DurableException.Refused(text, "correct the program or the keepers' settings", false)
        : new DurableException(
            text,
            "start a keeper that has a catalogue, or make a majority of the keepers reachable");
  }

  /** Ends this owner with a cause, and logs that. */
  private void fail(KaikuException cause) {
    LOG.error("{}", cause.getMessage());
    stopping.complete(null);
    Optional.ofNullable(session).ifPresent(current -> current.client.stop());
    finish(cause);
  }

  private void finish(@Nullable KaikuException cause) {
    runtime.candidates().remove(this);
    ready.completeExceptionally(
        cause != null
            ? cause
            : new KaikuException.Stopped("becoming a candidate for " + name.subscription()));
    if (cause == null) {
      ended.complete(Done.getInstance());
    } else {
      ended.completeExceptionally(cause);
    }
  }

  /**
   * Hands over and joins again, unless its keepers are those of a site. Returns whether it does.
   */
  public boolean moveTo(String site) {
    Session current = session;
    if (current == null || current.site.equals(site)) {
      return false;
    }
    current.client.stop();
    return true;
  }

  /** Returns why it could not last reach its keepers, or an empty string. */
  public String problem() {
    return problem;
  }

  @Override
  public OwnedName name() {
    return name;
  }

  @Override
  public long buckets() {
    return BucketOffsets.filter(-1, bucket -> termAt(bucket) != null);
  }

  private @Nullable RunningTerm termAt(int bucket) {
    RunningTerm term = byBucket.get(bucket);
    return term != null && term.isValid() ? term : null;
  }

  @Override
  public Optional<Term> termOf(String key) {
    return Optional.ofNullable(
        termAt(name.kind() == OwnedName.Kind.LEADER ? 0 : RunningTerm.bucketOf(key)));
  }

  @Override
  public List<Term> terms() {
    return IntStream.range(0, BucketOffsets.BUCKETS)
        .<Term>mapToObj(this::termAt)
        .filter(Objects::nonNull)
        .toList();
  }

  @Override
  public void pause(boolean pauses) {
    isPaused = pauses;
    Optional.ofNullable(session).ifPresent(current -> current.client.pause(pauses));
  }

  @Override
  public void onClockAdvanced() {
    duty.onClockAdvanced();
  }

  @Override
  public boolean runsOn(Thread thread) {
    return thread.equals(Thread.currentThread()) && equals(CURRENT.get());
  }

  @Override
  public CompletionStage<Done> ready() {
    return published(ready);
  }

  @Override
  public CompletionStage<Done> ended() {
    return published(ended);
  }

  private static CompletionStage<Done> published(CompletionStage<Done> stage) {
    return ApiFutures.translated(stage, cause -> new KaikuException.Stopped("owning"));
  }

  @Override
  public CompletionStage<Done> stop() {
    stopping.complete(null);
    Session current = session;
    if (current != null) {
      current.client.stop();
      current.abortIfIdle();
    }
    return published(
        ended
            .exceptionally(failure -> Done.getInstance())
            .completeOnTimeout(
                Done.getInstance(), runtime.config().closeTimeoutMs(), TimeUnit.MILLISECONDS)
            .whenComplete((done, failure) -> abort()));
  }

  @Override
  public void abort() {
    stopping.complete(null);
    Optional.ofNullable(session).ifPresent(current -> current.client.abort());
    finish(null);
  }

  @Override
  public void close() {
    CompletionStage<Done> stopped = stop();
    if (!runsOn(Thread.currentThread())) {
      var unused = Blocking.join(stopped);
    }
  }

  /** One membership at the keepers. */
  private final class Session {
    final String site;
    final OwnerClient client;
    final CompletableFuture<MemberEvent> last = new CompletableFuture<>();
    private final Set<CompletableFuture<Void>> work = ConcurrentHashMap.newKeySet();

    Session(String site) {
      this.site = site;
      this.client = new OwnerClient(runtime.module(), site, name, this::onEvent);
      client.start();
    }

    private void onEvent(OwnerMachine.Event event) {
      switch (event) {
        case OwnerMachine.Gained(Tenure tenure) -> begin(tenure);
        case OwnerMachine.Revoked(Tenure tenure) -> end(tenure, false);
        case OwnerMachine.Lapsed(Tenure tenure) -> end(tenure, true);
        case OwnerMachine.Reported(MemberEvent.Ready joined) -> {
          problem = "";
          ready.complete(Done.getInstance());
        }
        case OwnerMachine.Reported(MemberEvent.Waiting(String cause)) -> {
          last.complete(new MemberEvent.Failed(cause, false));
          client.abort();
        }
        case OwnerMachine.Reported(MemberEvent other) -> {
          if (other instanceof MemberEvent.Stopped || other instanceof MemberEvent.Failed) {
            last.complete(other);
          }
        }
      }
    }

    @SuppressWarnings("CollectionUndefinedEquality") // A future has only its identity.
    private void begin(Tenure tenure) {
      isEstablished = true;
      var term = new RunningTerm(tenure, site, name, runtime.tools().clock()::nowMs);
      var done = new CompletableFuture<Void>();
      work.add(done);
      running.put(tenure, term);
      byBucket.set(tenure.bucket(), term);
      counters.count("term.started");
      LOG.atLevel(name.kind() == OwnedName.Kind.LEADER ? Level.INFO : Level.DEBUG)
          .log("{} starts", term);
      Thread.ofVirtual()
          .name("kaiku-term")
          .start(
              () -> {
                // The span is not current, because a trace must not last for a whole term.
                RunningOperation span =
                    peer.observations()
                        .point(BusObserver.Kind.PROCESS, OwnedName.TOPIC, name.subscription())
                        .start(Map.of());
                try {
                  adoptThread();
                  duty.serve(term);
                } finally {
                  span.endSpan(null);
                  running.remove(tenure);
                  client.release(tenure);
                  work.remove(done);
                  done.complete(null);
                  abortIfIdle();
                }
              });
    }

    private void end(Tenure tenure, boolean hasLapsed) {
      RunningTerm term = running.get(tenure);
      if (term == null) {
        return;
      }
      term.end(hasLapsed);
      counters.count(hasLapsed ? "term.lapsed" : "term.ended");
      if (hasLapsed && !stopping.isDone() && waitLog.record(1, System.nanoTime() / 1_000_000) > 0) {
        LOG.warn(
            "{} has lapsed, because this peer has not reached a majority of its keepers for eight"
                + " seconds",
            term);
      } else if (!hasLapsed && name.kind() == OwnedName.Kind.LEADER) {
        LOG.info("{} ends", term);
      }
    }

    /** Limits a stop that only waits for the keepers. */
    void abortIfIdle() {
      if (stopping.isDone() && work.isEmpty()) {
        CompletableFuture.delayedExecutor(RELEASE_MS, TimeUnit.MILLISECONDS, Runnable::run)
            .execute(client::abort);
      }
    }

    void awaitWork() {
      List.copyOf(work).forEach(CompletableFuture::join);
    }
  }
}
