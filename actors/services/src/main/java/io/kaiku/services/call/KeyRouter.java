package io.kaiku.services.call;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.services.core.ReplicaWatch;
import io.kaiku.services.core.Status;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Knows which replica of a service owns each bucket of keys. Thread-safe.
 *
 * <p>While a call has no owner, it asks all replicas for their buckets. What it knows is only a
 * hint, because a replica refuses the keys that it does not own.
 */
public final class KeyRouter {
  /**
   * The method of that request, which no interface can have. The request has the caller's data
   * centre. The response has eight bytes with a bit for each bucket, and then any problem as text.
   */
  public static final String SURVEY = "?";

  private static final long SURVEY_TIMEOUT_MS = 3_000;
  private static final Backoff SURVEY_PAUSES = new Backoff(10, 200);
  private static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** The calls that have not ended. */
  final Set<KeyedCall> open = ConcurrentHashMap.newKeySet();

  /** The end of the last asynchronous call of each key, which the next one waits for. */
  final Map<String, CompletableFuture<Void>> tails = new ConcurrentHashMap<>();

  private final CallEnvironment environment;
  private final Supplier<ServiceClient> client;
  private final ReplicaMonitor monitor;
  private final AtomicReferenceArray<@Nullable PeerId> owners =
      new AtomicReferenceArray<>(Long.SIZE);

  /** Completes when a bucket gets an owner, or when waiting has become useless. */
  private final Map<Integer, CompletableFuture<Void>> awaited = new ConcurrentHashMap<>();

  private final Set<PeerId> asked = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean isSurveying = new AtomicBoolean();
  private volatile List<PeerId> candidates = List.of();
  private volatile Set<PeerId> unreachable = Set.of();
  private volatile Predicate<PeerId> servers = peer -> false;
  private volatile boolean hasHadOwner;
  private volatile String problem = "";
  private volatile @Nullable Status denial;

  /** Why the latest survey has failed, or null if a replica has responded since. */
  private volatile @Nullable Status surveyFailure;

  private volatile boolean isUsed = true;
  private long usedNanos;

  /** Creates a router, which must be started and closed. */
  public KeyRouter(Claim claim, CallEnvironment environment, Supplier<ServiceClient> client) {
    this.environment = environment;
    this.client = client;
    this.monitor =
        new ReplicaMonitor(
            environment,
            claim.protocol(),
            protocol -> protocol.equals(claim.protocol()) ? claim : null,
            this::onReplicas);
  }

  public KeyRouter start() {
    monitor.start();
    return this;
  }

  /**
   * Returns a call that has not been started. Its request must have the key as its first message.
   *
   * @param isAsynchronous whether its caller can make another call before it has ended
   */
  public PendingCall newCall(CallRequest request, String key, int bucket, boolean isAsynchronous) {
    if (!isUsed) {
      isUsed = true;
    }
    return new KeyedCall(this, request, key, bucket, isAsynchronous);
  }

  ServiceClient client() {
    return client.get();
  }

  /** Returns the reachable replica that is believed to own a bucket, or null. */
  @Nullable PeerId ownerOf(int bucket) {
    PeerId owner = owners.get(bucket);
    return owner == null || unreachable.contains(owner) ? null : owner;
  }

  void forget(int bucket, PeerId owner) {
    owners.getAndUpdate(bucket, known -> owner.equals(known) ? null : known);
  }

  /** Waits until a bucket may have an owner, for at most a second. */
  void awaitOwner(int bucket, CallRequest request) throws CallFailure {
    if (!hasHadOwner && candidates.isEmpty() && unreachable.isEmpty()) {
      var unused = client().discover(request); // It fails if no peer serves the keys.
    }
    servers = request.servers();
    CompletableFuture<Void> found =
        awaited.computeIfAbsent(bucket, same -> new CompletableFuture<>());
    survey();
    boolean isWoken =
        ownerOf(bucket) != null || request.deadline().min(Deadline.inMs(1_000)).await(found);
    Status denied = denial;
    if (isWoken && denied != null && ownerOf(bucket) == null) {
      throw new CallFailure(denied);
    }
  }

  /** Explains why a bucket has no owner. */
  String whyNone() {
    String reported = problem;
    if (candidates.isEmpty()) {
      return unreachable.isEmpty() ? "no replica is running" : "no replica can be reached";
    }
    Status failed = surveyFailure;
    if (!reported.isEmpty()) {
      return "a replica reports that " + reported;
    }
    return failed == null
        ? "the replicas that respond do not own it"
        : "a replica cannot be asked for its keys: " + failed.description();
  }

  private void onReplicas(List<ReplicaMonitor.Sighted> replicas) {
    Map<Boolean, List<PeerId>> parts =
        replicas.stream()
            .collect(
                Collectors.partitioningBy(
                    replica -> replica.verdict() == ReplicaWatch.Verdict.UNREACHABLE,
                    Collectors.mapping(ReplicaMonitor.Sighted::peer, Collectors.toList())));
    candidates = parts.getOrDefault(false, List.of());
    unreachable = Set.copyOf(parts.getOrDefault(true, List.of()));
    if (!unreachable.isEmpty()) {
      survey();
    }
  }

  private void survey() {
    if (isSurveying.compareAndSet(false, true)) {
      Thread.ofVirtual().name("kaiku-survey").start(this::runSurveys);
    }
  }

  private void runSurveys() {
    for (int round = 0; needsSurvey(); round++) {
      for (PeerId replica : candidates) {
        if (servers.test(replica) && asked.add(replica)) {
          Thread.ofVirtual().name("kaiku-survey").start(() -> ask(replica));
        }
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(SURVEY_PAUSES.delayMs(round)));
    }
    isSurveying.set(false);
    if (needsSurvey()) {
      survey();
    }
  }

  private boolean needsSurvey() {
    awaited.forEach(
        (bucket, found) -> {
          if (open.isEmpty() || ownerOf(bucket) != null) {
            wake(bucket);
          }
        });
    return !awaited.isEmpty()
        || (!unreachable.isEmpty() && open.stream().anyMatch(this::isStranded));
  }

  private void wake(int bucket) {
    Optional.ofNullable(awaited.remove(bucket)).ifPresent(found -> found.complete(null));
  }

  private boolean isStranded(KeyedCall call) {
    PeerId server = call.runningAt();
    return server != null && unreachable.contains(server);
  }

  private void ask(PeerId replica) {
    var request =
        new CallRequest(
            SURVEY,
            0,
            Map.of(),
            Map.of(),
            List.of(Bytes.utf8(environment.directory().dataCentre())),
            true,
            true,
            Deadline.inMs(SURVEY_TIMEOUT_MS),
            false,
            false,
            servers,
            List.of(replica),
            Bytes.EMPTY);
    try {
      Bytes response = client().newCall(request).call();
      if (response.size() >= Long.BYTES) {
        onBuckets(replica, response.beLong(0), response.slice(Long.BYTES).utf8());
      }
    } catch (CallFailure failure) {
      surveyFailure = failure.status();
      if (failure.status().code() == Status.PERMISSION_DENIED) {
        denial = failure.status();
        awaited.keySet().forEach(this::wake);
      }
    } finally {
      asked.remove(replica);
    }
  }

  private void onBuckets(PeerId replica, long buckets, String reported) {
    denial = null;
    surveyFailure = null;
    if (buckets != 0) {
      hasHadOwner = true;
    }
    if (buckets != 0 || !reported.isEmpty()) {
      problem = reported;
    }
    for (int bucket = 0; bucket < Long.SIZE; bucket++) {
      if ((buckets >>> bucket & 1) != 0) {
        owners.set(bucket, replica);
        wake(bucket);
      } else {
        forget(bucket, replica);
      }
    }
    if (!unreachable.isEmpty()) {
      open.stream()
          .filter(
              call ->
                  (buckets >>> call.bucket & 1) != 0
                      && isStranded(call)
                      && !replica.equals(call.runningAt()))
          .forEach(KeyedCall::onOwnerReplaced);
    }
  }

  /** Stops the router if it has had no call for a minute, and returns whether it did. */
  public synchronized boolean closeIfIdle() {
    if (isUsed || !open.isEmpty()) {
      isUsed = false;
      usedNanos = System.nanoTime();
    }
    boolean isIdle = System.nanoTime() - usedNanos > IDLE_NANOS;
    if (isIdle) {
      monitor.close();
    }
    return isIdle;
  }

  /** Stops the router, and cancels its calls. */
  public void close() {
    monitor.close();
    open.forEach(KeyedCall::cancel);
    awaited.keySet().forEach(this::wake);
  }
}
