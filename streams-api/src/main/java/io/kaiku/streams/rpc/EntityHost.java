package io.kaiku.streams.rpc;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.services.Services;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.KeyRouter;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.internal.cluster.RunningOwner;
import io.kaiku.streams.internal.cluster.RunningTerm;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the entities of the buckets that this peer owns. A call holds the lock of its entity, and
 * checks the term after it has taken that. A hand-over takes all locks, so it waits for the running
 * calls, and the waiting ones are refused.
 */
final class EntityHost implements ServerCall.Handler, RunningOwner.Duty {
  private static final Logger LOG = LoggerFactory.getLogger(RpcSystem.class);

  /**
   * One for each KiB of the heap. Beyond it, the entities that have been idle longest are closed.
   */
  private static final long MAX_ENTITIES = Runtime.getRuntime().maxMemory() >> 10;

  private static final Status NOT_OWNER =
      Status.refusal(Status.ABORTED, "this replica does not own the key");
  private static final Status LAPSED =
      Status.of(Status.UNAVAILABLE, "the replica has lost the key during the call");

  private static final ThreadLocal<@Nullable Entity> CURRENT = new ThreadLocal<>();

  private final ServiceHandle handle;
  private final ServiceDispatcher dispatcher;
  private final BiFunction<String, Term, Instance> factory;
  private final String site;
  private final boolean isOfOneSite;
  private final long idleNanos;
  private final RunningOwner owner;
  private final Counters counters;
  private final AtomicReferenceArray<@Nullable Shard> shards =
      new AtomicReferenceArray<>(Long.SIZE);
  private final AtomicLong count = new AtomicLong();
  private final AtomicBoolean isEvicting = new AtomicBoolean();
  private final LogThrottle failureLog = new LogThrottle();

  /** The object of a key. */
  interface Instance {
    Object service();

    void close() throws Exception;

    /** Returns false if it has ended by itself. */
    default boolean isAlive() {
      return true;
    }

    static Instance of(Object service) {
      return new Plain(service);
    }
  }

  private record Plain(Object service) implements Instance {
    @Override
    public void close() throws Exception {
      if (service instanceof AutoCloseable closeable) {
        closeable.close();
      }
    }
  }

  private record Shard(RunningTerm term, Map<String, Entity> entities) {}

  EntityHost(
      ServiceHandle handle,
      ServiceDispatcher dispatcher,
      ServiceRules rules,
      int major,
      BiFunction<String, Term, Instance> factory) {
    this.handle = handle;
    this.dispatcher = dispatcher;
    this.factory = factory;
    this.site = rules.scope.siteFor(handle.peer.dataCentre(handle.peer.id()));
    this.isOfOneSite = rules.scope.equals(Scope.eachSite());
    this.idleNanos = TimeUnit.NANOSECONDS.convert(rules.idleTimeout);
    this.owner =
        new RunningOwner(
            handle.peer, new OwnedName(OwnedName.Kind.ENTITIES, handle.name + "/" + major), this);
    this.counters = handle.peer.counters("cluster");
  }

  /** Returns whether this thread runs the entity that a client would call. */
  static boolean isCurrent(ServiceHandle client, String key) {
    Entity entity = CURRENT.get();
    return entity != null && entity.key.equals(key) && entity.isServedAs(client);
  }

  RunningOwner start(int version) {
    // The service stays until the keys have moved, so that callers get a refusal and not a reset.
    var withdrawn = new CompletableFuture<Void>();
    Services.Served served = handle.serve(version, this, () -> withdrawn);
    owner.onEnded(
        () -> {
          var unused = served.close().thenAccept(withdrawn::complete);
        });
    try {
      owner.start().addGauge("entities", count::get);
    } catch (KaikuException e) {
      owner.abort();
      throw e;
    }
    return owner;
  }

  @Override
  public String site() {
    return site;
  }

  @Override
  public void serve(RunningTerm term) {
    var shard = new Shard(term, new ConcurrentHashMap<>());
    shards.set(term.bucket(), shard);
    var isOverdue = new AtomicBoolean();
    term.onOverdue(
        () -> {
          isOverdue.set(true);
          shard.entities.values().forEach(Entity::interrupt);
        });
    while (!term.awaitEnd(Math.max(1, TimeUnit.NANOSECONDS.toMillis(idleNanos) / 4))) {
      closeIdle(shard, idleNanos);
    }
    for (Entity entity : shard.entities.values()) {
      entity.lock();
      try {
        if (isOverdue.get()) {
          entity.interrupt();
        }
        entity.remove();
      } finally {
        entity.unlock();
      }
    }
  }

  private void closeIdle(Shard shard, long leastNanos) {
    for (Entity entity : shard.entities.values()) {
      if (System.nanoTime() - entity.usedNanos >= leastNanos
          && shard.term.isValid()
          && entity.tryLock()) {
        try {
          entity.remove();
        } finally {
          entity.unlock();
        }
      }
    }
  }

  /** Closes the entities that have been idle for longer than the mean. */
  private void evict() {
    try {
      List<Shard> all =
          IntStream.range(0, Long.SIZE).mapToObj(shards::get).filter(Objects::nonNull).toList();
      long nowNanos = System.nanoTime();
      double meanNanos =
          all.stream()
              .flatMap(shard -> shard.entities.values().stream())
              .mapToLong(entity -> nowNanos - entity.usedNanos)
              .average()
              .orElse(0);
      counters.count("entity.limit_reached");
      all.forEach(shard -> closeIdle(shard, (long) meanNanos + System.nanoTime() - nowNanos));
    } finally {
      isEvicting.set(false);
    }
  }

  @Override
  public void handle(ServerCall call) throws CallFailure {
    Bytes first = call.receive();
    if (first == null) {
      throw new CallFailure(
          Status.of(CallException.Code.INVALID_ARGUMENT.number(), "the call has no key"));
    }
    if (call.method().equals(KeyRouter.SURVEY)) {
      call.reply(survey(first.utf8()));
      return;
    }
    String key = first.utf8();
    Shard shard = shards.get(RunningTerm.bucketOf(key));
    owner.adoptThread();
    while (shard != null && shard.term.isValid()) {
      if (call.isCancelled()) {
        throw new CallFailure(
            Status.of(
                Status.DEADLINE_EXCEEDED,
                "the call has expired while earlier calls of its key were running"));
      }
      if (shard.entities.computeIfAbsent(key, same -> new Entity(shard, same)).run(call)) {
        return;
      }
    }
    call.refuse(NOT_OWNER);
  }

  private Bytes survey(String callerSite) {
    boolean isServed = !isOfOneSite || site.equals(callerSite);
    long buckets =
        BucketOffsets.filter(
            isServed ? -1 : 0,
            bucket -> {
              Shard shard = shards.get(bucket);
              return shard != null && shard.term.isValid();
            });
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(buckets).array())
        .concat(Bytes.utf8(isServed ? owner.problem() : "it serves only callers in " + site));
  }

  /** The calls of one key. Its fields are guarded by itself. */
  @SuppressWarnings("serial") // It extends its lock to save an object for each key.
  private final class Entity extends ReentrantLock implements ServiceDispatcher.Target {
    private final Shard shard;
    private final String key;
    private @Nullable Instance instance;
    private boolean isRemoved;
    volatile long usedNanos = System.nanoTime();

    Entity(Shard shard, String key) {
      super(true);
      this.shard = shard;
      this.key = key;
    }

    /** Returns false if the call has not run, and must look at its term and its entity again. */
    boolean run(ServerCall call) throws CallFailure {
      if (!awaitTurn(call)) {
        return false;
      }
      try {
        if (isRemoved || !shard.term.isValid() || call.isCancelled()) {
          return false;
        }
        CURRENT.set(this);
        dispatcher.handle(call, this);
        return true;
      } catch (CallFailure failure) {
        confirm();
        if (failure.status().code() == Status.INTERNAL) {
          remove();
        }
        throw failure;
      } finally {
        CURRENT.remove();
        usedNanos = System.nanoTime();
        if (instance == null) {
          remove();
        }
        unlock();
      }
    }

    boolean isServedAs(ServiceHandle client) {
      return handle.peer.equals(client.peer) && handle.claim.equals(client.claim);
    }

    private boolean awaitTurn(ServerCall call) {
      try {
        return tryLock(call.deadline().remainingNanos(), TimeUnit.NANOSECONDS);
      } catch (InterruptedException e) {
        return false;
      }
    }

    @Override
    public Object implementation() {
      if (instance != null && !instance.isAlive()) {
        close();
      }
      if (instance == null) {
        instance = factory.apply(key, shard.term);
        counters.count("entity.opened");
        if (count.incrementAndGet() > MAX_ENTITIES && isEvicting.compareAndSet(false, true)) {
          ApiFutures.runCallback(EntityHost.this::evict);
        }
      }
      return instance.service();
    }

    /** The next call must wait for the result even if this one is cancelled. */
    @Override
    public void await(ServerCall call, CompletableFuture<?> result) throws InterruptedException {
      try {
        try {
          result.get(call.deadline().remainingNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
          if (failureLog.record(1, System.nanoTime() / 1_000_000) > 0) {
            LOG.warn(
                "the stage of {}.{} has outlived its call, and holds up all calls of its key",
                handle.name,
                call.method());
          }
          result.get();
        }
      } catch (ExecutionException | CancellationException e) {
        // The dispatcher reports it.
      }
    }

    /** Another owner may have changed the state on which the result rests. */
    @Override
    public void confirm() throws CallFailure {
      if (!shard.term.isLeased()) {
        throw new CallFailure(LAPSED);
      }
    }

    void interrupt() {
      Optional.ofNullable(getOwner()).ifPresent(Thread::interrupt);
    }

    void remove() {
      close();
      isRemoved = true;
      shard.entities.remove(key, this);
    }

    private void close() {
      Instance closed = instance;
      if (closed == null) {
        return;
      }
      instance = null;
      count.decrementAndGet();
      try {
        closed.close();
      } catch (Exception | Error e) {
        if (failureLog.record(1, System.nanoTime() / 1_000_000) > 0) {
          LOG.warn("an entity of {} has failed to close", handle.name, e);
        }
      }
    }
  }
}
