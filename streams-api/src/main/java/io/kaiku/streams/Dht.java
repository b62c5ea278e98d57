package io.kaiku.streams;

import io.kaiku.kademlia.actor.KademliaModule;
import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KeyText;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.Message;
import io.kaiku.kademlia.core.Validators;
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
 * A table of who is where and who has what, which all servers of the network hold together: anybody
 * finds peers, values and providers in it, with nobody in charge. Thread-safe; stages fail with
 * {@link KaikuException}.
 */
public final class Dht {
  /** How long to wait for a first server that can be asked. */
  private static final long READY_S = 10;

  /** How long a lookup may take once it has begun. */
  private static final long MOST_S = 60;

  /**
   * Lookups that run at a time, more among many servers: a server answers 32 questions of one peer
   * at a time.
   */
  private static final int FEW_LOOKUPS = 32;

  private static final int MANY_LOOKUPS = 256;

  /** So many different places of one peer are told. */
  private static final int MAX_CLAIMS = 16;

  /** Peers that must have a value, unless there are fewer of them. */
  private static final int QUORUM = 3;

  /** The quorum for IPNS records, as the IPFS DHT specification recommends. */
  private static final int IPNS_QUORUM = 16;

  private static final Bytes IPNS = Bytes.utf8("/ipns/");

  private final KademliaModule module;
  private final PeerHandle handle;
  private final Consumer<Step> watcher;
  private final Turns turns;

  /**
   * One step of a lookup.
   *
   * @param peer who was asked
   * @param what became of it
   * @param closer how many peers its answer names
   */
  public record Step(PeerId peer, What what, int closer) {
    /** What became of it. */
    public enum What {
      /** It is being asked. */
      ASKED,
      /** It has answered. */
      ANSWERED,
      /** It did not answer. */
      FAILED
    }
  }

  Dht(KademliaModule module, PeerHandle handle) {
    this(module, handle, step -> {}, new Turns(module));
  }

  private Dht(KademliaModule module, PeerHandle handle, Consumer<Step> watcher, Turns turns) {
    this.module = module;
    this.handle = handle;
    this.watcher = watcher;
    this.turns = turns;
  }

  /** The same, whose lookups are told of step by step; the watcher must not block. */
  public Dht watchedBy(Consumer<Step> newWatcher) {
    return new Dht(module, handle, newWatcher, turns);
  }

  /**
   * The key of something that has a name: the multihash of its SHA-256, as IPFS has it of content.
   * Every text is hashed, even a CID; {@link #contentKey} decodes CIDs.
   */
  public static Bytes keyOf(String name) {
    return Bytes.wrap(new byte[] {0x12, 0x20}).concat(Sha256.of(Bytes.utf8(name)));
  }

  /**
   * Returns the key for {@link #provide} and {@link #findProviders}: the multihash of a CID such as
   * {@code bafy…} or {@code Qm…}, as IPFS uses it, or {@link #keyOf} of any other text.
   */
  public static Bytes contentKey(String cidOrName) {
    return KeyText.multihashOfCid(cidOrName).orElseGet(() -> keyOf(cidOrName));
  }

  /**
   * Returns the key for {@link #get} and {@link #put}. In {@code /pk/ID}, {@code /ipns/ID} and
   * {@code /peer/ID}, a PeerId in any text form ({@code 12D3KooW…}, {@code k51…}) is replaced by
   * its bytes, as IPFS does. Any other text is used as UTF-8.
   */
  public static Bytes valueKey(String text) {
    return KeyText.peerKey(text).orElseGet(() -> Bytes.utf8(text));
  }

  /**
   * Where a peer can be dialed, as somebody says so; the search ends with the stream. If nobody
   * near it knows, what the peer has itself stored in the DHT is sought.
   */
  public Source<Located, NotUsed> findPeer(PeerId peer) {
    var known =
        search(
            Lookup.Goal.closestPeers(peer.bytes()),
            MAX_CLAIMS,
            event ->
                event instanceof Lookup.Event.PeerFound(Contact contact)
                        && !contact.addresses().isEmpty()
                    ? contact
                    : null);
    return module.storesPeerRecords()
        ? known.orElse(Source.lazySource(() -> findRecord(peer)))
        : known;
  }

  private Source<Located, NotUsed> findRecord(PeerId peer) {
    return search(
        Lookup.Goal.value(Validators.peerRecordKey(peer), QUORUM),
        MAX_CLAIMS,
        event -> event instanceof Lookup.Event.Value(Bytes record) ? contact(record) : null);
  }

  private static Contact contact(Bytes signed) {
    try {
      var record = SignedRecord.open(signed).record();
      return new Contact(record.peer(), record.addresses());
    } catch (MalformedException e) {
      throw new IllegalArgumentException("only valid values are told", e);
    }
  }

  /** The peers nearest to a key, the nearest first. */
  public CompletionStage<List<PeerId>> nearest(Bytes key) {
    var found = new CompletableFuture<List<PeerId>>();
    seek(
        Lookup.Goal.closestPeers(key),
        found,
        event -> {},
        ended -> ended.closest().stream().map(Contact::peer).toList());
    return ApiFutures.translated(found, cause -> unanswered("the search for peers", cause));
  }

  /** The best value of a key such as {@link #valueKey} returns; empty if there is none. */
  public CompletionStage<Optional<Bytes>> get(Bytes key) {
    var best = new CompletableFuture<Optional<Bytes>>();
    Bytes[] newest = {null}; // only for the actor of the lookup
    seek(
        Lookup.Goal.value(key, key.startsWith(IPNS) ? IPNS_QUORUM : QUORUM),
        best,
        event -> {
          if (event instanceof Lookup.Event.Value(Bytes value)
              && (newest[0] == null || module.validators().prefers(key, value, newest[0]))) {
            newest[0] = value;
          }
        },
        ended -> Optional.ofNullable(newest[0]));
    return ApiFutures.translated(best, cause -> unanswered("the search for a value", cause));
  }

  /**
   * Stores a value with the peers nearest to its key, which drop it after two days.
   *
   * @return how many have taken it fails with {@link KaikuException.Misconfigured} if its namespace
   *     is not known here, or it is not valid
   */
  public CompletionStage<Integer> put(Bytes key, Bytes value) {
    try {
      module.validators().check(key, value, handle.tools().clock().nowMs());
    } catch (MalformedException e) {
      return CompletableFuture.failedFuture(new KaikuException.Misconfigured("key", e));
    }
    var taken = new CompletableFuture<Integer>();
    seek(
        Lookup.Goal.store(Message.put(key, value)),
        taken,
        event -> {},
        Lookup.Event.Finished::stored);
    return ApiFutures.translated(taken, cause -> unanswered("storing a value", cause));
  }

  /**
   * Says that we have what a key names, now and as long as this peer lives. While this peer has no
   * address that the DHT accepts, go-libp2p and js-libp2p servers drop the record; it is announced
   * again as soon as there is one.
   *
   * @param key such as {@link #contentKey} returns
   * @return how many servers received the record, without those that dropped it
   */
  public CompletionStage<Integer> provide(Bytes key) {
    var told = new CompletableFuture<Integer>();
    start(
        told,
        heard(told, event -> {}, Lookup.Event.Finished::stored),
        id -> new Kademlia.Command.Provide(id, key));
    return ApiFutures.translated(told, cause -> unanswered("providing", cause));
  }

  /** Does not say so again; others forget it within two days. */
  public void withdraw(Bytes key) {
    handle.protocol(module).tell(new Kademlia.Command.StopProviding(key));
  }

  /**
   * Who has what a key names, as they are found; the search ends with the stream.
   *
   * @param most so many at most
   */
  public Source<Located, NotUsed> findProviders(Bytes key, int most) {
    return search(
        Lookup.Goal.providers(key, most),
        most,
        event -> event instanceof Lookup.Event.Provider(Contact contact) ? contact : null);
  }

  /** A lookup for each run, whose finds are told once each. */
  private Source<Located, NotUsed> search(
      Lookup.Goal goal, int most, Function<Lookup.Event, @Nullable Contact> found) {
    return Source.<Located>queue(most)
        .watchTermination(
            (queue, gone) -> {
              var over = new CompletableFuture<Integer>();
              Set<Object> told = new HashSet<>(); // only for the actor of the lookup
              var listener =
                  heard(
                      over,
                      event -> {
                        Contact contact = found.apply(event);
                        boolean provides = event instanceof Lookup.Event.Provider;
                        if (contact != null
                            && told.size() < most
                            && told.add(provides ? contact.peer() : contact)) {
                          var unused =
                              queue.offer(new Located(contact.peer(), contact.addresses(), "dht"));
                        }
                      },
                      Lookup.Event.Finished::stored);
              var unusedEnd = gone.whenComplete((done, failure) -> over.complete(0));
              start(over, listener, id -> new Kademlia.Command.Find(id, goal));
              var unused =
                  over.whenComplete(
                      (took, failure) -> {
                        if (failure == null) {
                          queue.complete();
                        } else {
                          queue.fail(unanswered("the search", failure));
                        }
                      });
              return NotUsed.getInstance();
            });
  }

  /** The servers that are known here, by how many leading bits their keys share with ours. */
  public CompletionStage<List<List<PeerId>>> table() {
    var table =
        module
            .buckets(handle)
            .orTimeout(READY_S, TimeUnit.SECONDS)
            .thenApply(
                buckets ->
                    buckets.stream()
                        .map(bucket -> bucket.stream().map(Contact::peer).toList())
                        .toList());
    return ApiFutures.translated(table, cause -> unanswered("the DHT", cause));
  }

  private <R> void seek(
      Lookup.Goal goal,
      CompletableFuture<R> result,
      Consumer<Lookup.Event> listener,
      Function<Lookup.Event.Finished, R> end) {
    start(result, heard(result, listener, end), id -> new Kademlia.Command.Find(id, goal));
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
   * Tells the watcher and the listener, until the result is there. It fails if nobody has answered,
   * for then nobody knows what there is: no server is left, or too much was asked at a time.
   */
  private <R> Predicate<Lookup.Event> heard(
      CompletableFuture<R> result,
      Consumer<Lookup.Event> listener,
      Function<Lookup.Event.Finished, R> end) {
    boolean[] answered = {false}; // only for the actor of the lookup
    return event -> {
      switch (event) {
        case Lookup.Event.Queried(PeerId peer) ->
            watcher.accept(new Step(peer, Step.What.ASKED, 0));
        case Lookup.Event.Responded(PeerId peer, Message answer) -> {
          answered[0] = true;
          watcher.accept(new Step(peer, Step.What.ANSWERED, answer.closerPeers().size()));
        }
        case Lookup.Event.Failed(PeerId peer, var why) ->
            watcher.accept(new Step(peer, Step.What.FAILED, 0));
        case Lookup.Event.Value(Bytes value) -> {
          answered[0] = true; // if only by ourselves
          listener.accept(event);
        }
        case Lookup.Event.Aborted(Throwable cause) -> result.completeExceptionally(cause);
        default -> listener.accept(event);
      }
      if (event instanceof Lookup.Event.Finished ended) {
        if (answered[0]) {
          result.complete(end.apply(ended));
        } else {
          result.completeExceptionally(
              new IllegalStateException(
                  "no server has answered; ask for fewer things at a time, or see whether any"
                      + " runs"));
        }
      }
      return !result.isDone();
    };
  }

  /** Does it once a server can be asked and it has its turn; the result does not stay out. */
  private void whenReady(CompletableFuture<?> result, Runnable then) {
    var unused =
        module
            .ready()
            .toCompletableFuture()
            .orTimeout(READY_S, TimeUnit.SECONDS)
            .whenComplete(
                (done, late) -> {
                  if (late == null) {
                    turns.await(result, then);
                  } else {
                    result.completeExceptionally(
                        new IllegalStateException("no server of the DHT is connected"));
                  }
                });
  }

  /** Whoever asks for thousands of things at once gets them, one after the other. */
  private static final class Turns {
    private record Waiting(CompletableFuture<?> result, Runnable begin) {}

    private final KademliaModule module;
    private final Deque<Waiting> waiting = new ArrayDeque<>();
    private int running;

    Turns(KademliaModule module) {
      this.module = module;
    }

    void await(CompletableFuture<?> result, Runnable begin) {
      var one = new Waiting(result, begin);
      synchronized (this) {
        if (running >= Math.clamp(module.routingTableSize(), FEW_LOOKUPS, MANY_LOOKUPS)) {
          waiting.add(one);
          return;
        }
        running++;
      }
      start(one);
    }

    private void start(Waiting one) {
      var unused = one.result.whenComplete((done, failure) -> startNext());
      CompletableFuture.delayedExecutor(MOST_S, TimeUnit.SECONDS)
          .execute(
              () ->
                  one.result.completeExceptionally(
                      new IllegalStateException("it was not over after " + MOST_S + " s")));
      one.begin.run();
    }

    private void startNext() {
      Waiting next;
      synchronized (this) {
        do {
          next = waiting.poll();
        } while (next != null && next.result.isDone());
        running -= next == null ? 1 : 0;
      }
      if (next != null) {
        start(next);
      }
    }
  }

  private static KaikuException unanswered(String what, Throwable cause) {
    return new KaikuException.Unanswered("kaiku.dht.protocol", what, cause);
  }
}
