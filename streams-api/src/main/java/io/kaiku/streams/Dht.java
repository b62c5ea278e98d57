package io.kaiku.streams;

import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.DhtKeyParser;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KademliaMessage;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.PeerHandle;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;

/**
 * A Kademlia distributed hash table, in which peers find other peers, values and content providers
 * without a central server.
 *
 * <pre>{@code
 * Peer peer = Peer.builder().seeds("seed.example.org:4001").dht().startBlocking();
 *
 * Bytes key = Dht.contentKey("thumbnail-service");
 * peer.dht().provide(key);
 * peer.dht().findProviders(key, 10).runForeach(System.out::println, peer.system());
 * }</pre>
 *
 * <p>An operation waits up to 10 seconds for the first DHT server to be connected. Lookups above
 * the concurrency limit are queued, and each may take 60 seconds once it has started. If no server
 * responds, the operation fails with {@link KaikuException.Unanswered}. This class is thread-safe,
 * and no method blocks.
 *
 * @see Peer#dht()
 */
public final class Dht {
  /** How long an operation waits for the first DHT server. */
  private static final long READY_TIMEOUT_SECONDS = 10;

  /** How long a lookup may take once it has started. */
  private static final long LOOKUP_TIMEOUT_SECONDS = 60;

  /**
   * The bounds of the number of concurrent lookups, which is otherwise the size of the routing
   * table. A server handles 32 requests of one peer at a time, so a lower limit protects small
   * networks.
   */
  private static final int MIN_CONCURRENT_LOOKUPS = 32;

  private static final int MAX_CONCURRENT_LOOKUPS = 256;

  /** The maximum number of different address lists that are emitted for one peer. */
  private static final int MAX_ADDRESS_SETS = 16;

  /** The number of peers that must return a value before a lookup ends early. */
  private static final int QUORUM = 3;

  /** The quorum for IPNS records, as the IPFS DHT specification recommends. */
  private static final int IPNS_QUORUM = 16;

  private static final Bytes IPNS = Bytes.utf8("/ipns/");

  private final KademliaModule module;
  private final PeerHandle handle;
  private final Consumer<Step> watcher;
  private final LookupLimiter limiter;

  /**
   * One step of a lookup.
   *
   * @param peer the server that was queried
   * @param what the state of the query
   * @param closer the number of closer peers in its response
   */
  public record Step(PeerId peer, What what, int closer) {
    /** The state of a query. */
    public enum What {
      /** The request was sent. */
      ASKED,
      /** The server responded. */
      ANSWERED,
      /** The request failed or timed out. */
      FAILED
    }
  }

  Dht(KademliaModule module, PeerHandle handle) {
    this(module, handle, step -> {}, new LookupLimiter(module));
  }

  private Dht(
      KademliaModule module, PeerHandle handle, Consumer<Step> watcher, LookupLimiter limiter) {
    this.module = module;
    this.handle = handle;
    this.watcher = watcher;
    this.limiter = limiter;
  }

  /**
   * Returns a view of this DHT that reports each step of its lookups. The watcher runs in the
   * lookup's actor, so it must not block. If it throws, the lookup fails.
   */
  public Dht watchedBy(Consumer<Step> newWatcher) {
    return new Dht(module, handle, newWatcher, limiter);
  }

  /**
   * Returns the content key for a name: the SHA-256 multihash of its UTF-8 bytes. Every text is
   * hashed, even a CID; {@link #contentKey} decodes CIDs.
   */
  public static Bytes keyOf(String name) {
    return Bytes.wrap(new byte[] {0x12, 0x20}).concat(Sha256.of(Bytes.utf8(name)));
  }

  /**
   * Returns the key for {@link #provide} and {@link #findProviders}: the multihash of a CID such as
   * {@code bafy…} or {@code Qm…}, as IPFS uses it, or {@link #keyOf} of any other text.
   */
  public static Bytes contentKey(String cidOrName) {
    return DhtKeyParser.multihashOfCid(cidOrName).orElseGet(() -> keyOf(cidOrName));
  }

  /**
   * Returns the key for {@link #get} and {@link #put}. In {@code /pk/ID}, {@code /ipns/ID} and
   * {@code /peer/ID}, a PeerId in any text form ({@code 12D3KooW…}, {@code k51…}) is replaced by
   * its bytes, as IPFS does. Any other text is used as UTF-8.
   */
  public static Bytes valueKey(String text) {
    return DhtKeyParser.peerKey(text).orElseGet(() -> Bytes.utf8(text));
  }

  /**
   * Looks up the addresses of a peer. If none of the closest servers knows them, it looks for a
   * signed record that the peer has stored in the DHT. Each run of the source is a new lookup, and
   * cancelling the stream ends it.
   */
  public Source<Located, NotUsed> findPeer(PeerId peer) {
    var reported =
        search(
            Lookup.Goal.closestPeers(peer.bytes()),
            MAX_ADDRESS_SETS,
            event ->
                event instanceof Lookup.Event.PeerFound(Contact contact)
                        && !contact.addresses().isEmpty()
                    ? contact
                    : null);
    return module.storesPeerRecords()
        ? reported.orElse(Source.lazySource(() -> findRecord(peer)))
        : reported;
  }

  private Source<Located, NotUsed> findRecord(PeerId peer) {
    return search(
        Lookup.Goal.value(ValidatorRegistry.peerRecordKey(peer), QUORUM),
        MAX_ADDRESS_SETS,
        event -> event instanceof Lookup.Event.Value(Bytes record) ? contact(record) : null);
  }

  private static Contact contact(Bytes signed) {
    try {
      var record = SignedRecord.open(signed).record();
      return new Contact(record.peer(), record.addresses());
    } catch (MalformedException e) {
      throw new IllegalArgumentException("a peer record that passed validation is malformed", e);
    }
  }

  /** Returns the servers closest to a key by XOR distance, the closest first. */
  public CompletionStage<List<PeerId>> nearest(Bytes key) {
    var found = new CompletableFuture<List<PeerId>>();
    lookUp(
        Lookup.Goal.closestPeers(key),
        found,
        event -> {},
        last -> last.closest().stream().map(Contact::peer).toList());
    return ApiFutures.translated(
        found, cause -> lookupFailed("the lookup of the closest peers", cause));
  }

  /**
   * Returns the best value for a key according to its namespace's validator, or empty if there is
   * none.
   *
   * @param key a key such as {@link #valueKey} returns
   */
  public CompletionStage<Optional<Bytes>> get(Bytes key) {
    var best = new CompletableFuture<Optional<Bytes>>();
    Bytes[] bestValue = {null}; // Confined to the lookup's actor.
    lookUp(
        Lookup.Goal.value(key, key.startsWith(IPNS) ? IPNS_QUORUM : QUORUM),
        best,
        event -> {
          if (event instanceof Lookup.Event.Value(Bytes value)
              && (bestValue[0] == null || module.validators().prefers(key, value, bestValue[0]))) {
            bestValue[0] = value;
          }
        },
        last -> Optional.ofNullable(bestValue[0]));
    return ApiFutures.translated(best, cause -> lookupFailed("the lookup of a value", cause));
  }

  /**
   * Stores a value on the servers closest to its key, where it expires after 48 hours.
   *
   * @param key a key such as {@link #valueKey} returns
   * @return a stage with the number of servers that stored the value. It fails with {@link
   *     KaikuException.Misconfigured} if this peer does not know the key's namespace, or the value
   *     is invalid, and with {@link KaikuException.Unanswered} if no server has confirmed it.
   */
  public CompletionStage<Integer> put(Bytes key, Bytes value) {
    try {
      module.validators().check(key, value, handle.tools().clock().nowMs());
    } catch (MalformedException e) {
      return CompletableFuture.failedFuture(new KaikuException.Misconfigured("key", e));
    }
    var stored = new CompletableFuture<Integer>();
    lookUp(
        Lookup.Goal.store(KademliaMessage.put(key, value)),
        stored,
        event -> {},
        Lookup.Event.Finished::stored);
    return ApiFutures.translated(
        stored.thenApply(Dht::requireStored), cause -> lookupFailed("storing a value", cause));
  }

  /** A server rejects a value by resetting the substream, so the exact cause is unknown. */
  private static int requireStored(int servers) {
    if (servers == 0) {
      throw new IllegalStateException(
          "no server stored the value; the servers may not accept its namespace, or may have a"
              + " better value");
    }
    return servers;
  }

  /**
   * Announces this peer as a provider for a key, and repeats that periodically until {@link
   * #withdraw} is called or the peer stops. While this peer has no address that the DHT accepts,
   * go-libp2p and js-libp2p servers drop the record; it is announced again as soon as there is one.
   *
   * @param key a key such as {@link #contentKey} returns
   * @return a stage with the number of servers that received the record and did not drop it
   */
  public CompletionStage<Integer> provide(Bytes key) {
    var stored = new CompletableFuture<Integer>();
    start(
        stored,
        completing(stored, event -> {}, Lookup.Event.Finished::stored),
        id -> new Kademlia.Command.Provide(id, key));
    return ApiFutures.translated(stored, cause -> lookupFailed("announcing a provider", cause));
  }

  /**
   * Stops announcing this peer as a provider for a key. Existing records expire within 48 hours.
   */
  public void withdraw(Bytes key) {
    handle.protocol(module).tell(new Kademlia.Command.StopProviding(key));
  }

  /**
   * Looks up the providers of a key, and emits each as it is found. Each run of the source is a new
   * lookup, and cancelling the stream ends it.
   *
   * @param limit the maximum number of providers
   */
  public Source<Located, NotUsed> findProviders(Bytes key, int limit) {
    return search(
        Lookup.Goal.providers(key, limit),
        limit,
        event -> event instanceof Lookup.Event.Provider(Contact contact) ? contact : null);
  }

  /** Returns a source that starts a lookup for each run, and emits each distinct result once. */
  private Source<Located, NotUsed> search(
      Lookup.Goal goal, int limit, Function<Lookup.Event, @Nullable Contact> found) {
    return Source.<Located>queue(limit)
        .watchTermination(
            (queue, terminated) -> {
              var finished = new CompletableFuture<Integer>();
              Set<Object> emitted = new HashSet<>(); // Confined to the lookup's actor.
              var listener =
                  completing(
                      finished,
                      event -> {
                        Contact contact = found.apply(event);
                        boolean isProvider = event instanceof Lookup.Event.Provider;
                        if (contact != null
                            && emitted.size() < limit
                            && emitted.add(isProvider ? contact.peer() : contact)) {
                          var unused =
                              queue.offer(new Located(contact.peer(), contact.addresses(), "dht"));
                        }
                      },
                      Lookup.Event.Finished::stored);
              var unusedEnd = terminated.whenComplete((done, failure) -> finished.complete(0));
              start(finished, listener, id -> new Kademlia.Command.Find(id, goal));
              var unused =
                  finished.whenComplete(
                      (count, failure) -> {
                        if (failure == null) {
                          queue.complete();
                        } else {
                          queue.fail(lookupFailed("the lookup", failure));
                        }
                      });
              return NotUsed.getInstance();
            });
  }

  /**
   * Returns the routing table. The bucket at index {@code i} holds the servers whose keys share
   * {@code i} leading bits with this peer's key.
   */
  public CompletionStage<List<List<PeerId>>> table() {
    var table =
        module
            .buckets(handle)
            .orTimeout(READY_TIMEOUT_SECONDS, TimeUnit.SECONDS)
            .thenApply(
                buckets ->
                    buckets.stream()
                        .map(bucket -> bucket.stream().map(Contact::peer).toList())
                        .toList());
    return ApiFutures.translated(
        table, cause -> lookupFailed("the request for the routing table", cause));
  }

  private <R> void lookUp(
      Lookup.Goal goal,
      CompletableFuture<R> result,
      Consumer<Lookup.Event> listener,
      Function<Lookup.Event.Finished, R> toResult) {
    start(
        result, completing(result, listener, toResult), id -> new Kademlia.Command.Find(id, goal));
  }

  /** Registers the listener of a lookup and sends the command, which takes the request ID. */
  private void start(
      CompletableFuture<?> result,
      Predicate<Lookup.Event> listener,
      LongFunction<Kademlia.Command> command) {
    whenReady(
        result,
        () -> handle.protocol(module).tell(command.apply(module.register(listener, result))));
  }

  /**
   * Returns a listener that forwards events to the watcher and to {@code listener}, and completes
   * the result. If no server responded, the result fails instead of being empty, because nothing is
   * known then: the servers may be gone or overloaded.
   */
  private <R> Predicate<Lookup.Event> completing(
      CompletableFuture<R> result,
      Consumer<Lookup.Event> listener,
      Function<Lookup.Event.Finished, R> toResult) {
    boolean[] responded = {false}; // Confined to the lookup's actor.
    return event -> {
      switch (event) {
        case Lookup.Event.Queried(PeerId peer) ->
            watcher.accept(new Step(peer, Step.What.ASKED, 0));
        case Lookup.Event.Responded(PeerId peer, KademliaMessage response) -> {
          responded[0] = true;
          watcher.accept(new Step(peer, Step.What.ANSWERED, response.closerPeers().size()));
        }
        case Lookup.Event.Failed(PeerId peer, var reason) ->
            watcher.accept(new Step(peer, Step.What.FAILED, 0));
        case Lookup.Event.Value(Bytes value) -> {
          responded[0] = true; // A value from the local store counts too.
          listener.accept(event);
        }
        case Lookup.Event.Aborted(Throwable cause) -> result.completeExceptionally(cause);
        default -> listener.accept(event);
      }
      if (event instanceof Lookup.Event.Finished last) {
        if (responded[0]) {
          result.complete(toResult.apply(last));
        } else {
          result.completeExceptionally(
              new IllegalStateException(
                  "no DHT server responded; check that one is running, or start fewer lookups at"
                      + " once"));
        }
      }
      return !result.isDone();
    };
  }

  /**
   * Runs the action once a server is connected and the limit of concurrent lookups allows it, or
   * fails the result.
   */
  private void whenReady(CompletableFuture<?> result, Runnable action) {
    var unused =
        module
            .ready()
            .toCompletableFuture()
            .orTimeout(READY_TIMEOUT_SECONDS, TimeUnit.SECONDS)
            .whenComplete(
                (done, timeout) -> {
                  if (timeout == null) {
                    limiter.submit(result, action);
                  } else {
                    result.completeExceptionally(
                        new IllegalStateException("no DHT server is connected"));
                  }
                });
  }

  /** Limits the number of concurrent lookups, queues the others, and times out running ones. */
  private static final class LookupLimiter {
    private record PendingLookup(CompletableFuture<?> result, Runnable action) {}

    private final KademliaModule module;
    private final Deque<PendingLookup> queued = new ArrayDeque<>();
    private int running;

    LookupLimiter(KademliaModule module) {
      this.module = module;
    }

    void submit(CompletableFuture<?> result, Runnable action) {
      var lookup = new PendingLookup(result, action);
      synchronized (this) {
        if (running
            >= Math.clamp(
                module.routingTableSize(), MIN_CONCURRENT_LOOKUPS, MAX_CONCURRENT_LOOKUPS)) {
          queued.add(lookup);
          return;
        }
        running++;
      }
      start(lookup);
    }

    private void start(PendingLookup lookup) {
      var unused = lookup.result.whenComplete((done, failure) -> startNext());
      CompletableFuture.delayedExecutor(LOOKUP_TIMEOUT_SECONDS, TimeUnit.SECONDS)
          .execute(
              () ->
                  lookup.result.completeExceptionally(
                      new IllegalStateException(
                          "the lookup timed out after " + LOOKUP_TIMEOUT_SECONDS + " s")));
      lookup.action.run();
    }

    private void startNext() {
      PendingLookup next;
      synchronized (this) {
        do {
          next = queued.poll();
        } while (next != null && next.result.isDone());
        running -= next == null ? 1 : 0;
      }
      if (next != null) {
        start(next);
      }
    }
  }

  private static KaikuException lookupFailed(String what, Throwable cause) {
    return new KaikuException.Unanswered("kaiku.dht.protocol", what, cause);
  }
}
