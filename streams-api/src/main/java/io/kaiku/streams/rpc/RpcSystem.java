package io.kaiku.streams.rpc;

import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.cluster.ReplicaList;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * The calls of one peer: RPC services, request topics, and the names of other peers. It is obtained
 * from {@code EventBus.rpc()}. Thread-safe.
 *
 * <pre>{@code
 * bus.rpc().serve(Stock.class, new Warehouse());
 * Stock stock = bus.rpc().client(Stock.class);
 * }</pre>
 *
 * <p>An invalid name, interface or access list causes a {@link
 * io.kaiku.streams.KaikuException.Misconfigured}.
 */
public final class RpcSystem {
  private final Peer peer;

  private RpcSystem(Peer peer) {
    this.peer = peer;
  }

  /** Returns the calls of a running peer. */
  public static RpcSystem of(Peer peer) {
    return new RpcSystem(Objects.requireNonNull(peer, "peer"));
  }

  /** Returns the service that an interface defines, with open rules. */
  public <S> ServiceDefinition<S> service(Class<S> type) {
    return service(type, ServiceRules.open());
  }

  /** Returns the service that an interface defines. This neither serves nor calls it. */
  public <S> ServiceDefinition<S> service(Class<S> type, ServiceRules rules) {
    return new ServiceDefinition<>(peer, type, rules);
  }

  /** Serves an interface; see {@link ServiceDefinition#serve}. */
  public <S> Registration serve(Class<S> type, S implementation) {
    return service(type).serve(implementation);
  }

  /** Returns a client of an interface; see {@link ServiceDefinition#client()}. */
  public <S> S client(Class<S> type) {
    return service(type).client();
  }

  /** Serves an interface with one object for each key; see {@link ServiceDefinition#serveByKey}. */
  public <S> Owner serveByKey(Class<S> type, BiFunction<String, Term, ? extends S> entities) {
    return service(type).serveByKey(entities);
  }

  /** Returns the client of each key; see {@link ServiceDefinition#clientByKey()}. */
  public <S> Function<String, S> clientByKey(Class<S> type) {
    return service(type).clientByKey();
  }

  /** Starts to watch the replicas of a name; see {@code EventBus.replicas}. */
  public Replicas replicas(String name) {
    return ReplicaList.start(peer, ServiceHandle.checkName(name));
  }

  /**
   * Returns a subject for requests. This neither responds on it nor sends a request.
   *
   * @param name 1 to 128 letters, digits, dots, hyphens and underscores. A name that starts with a
   *     slash is the ID of a libp2p protocol in which each side writes its bare message and closes
   *     its direction, as in rust-libp2p's request-response. It carries no headers or error codes.
   */
  public <Q, R> RequestTopic<Q, R> requests(
      String name, Codec<Q> requests, Codec<R> responses, ServiceRules rules) {
    return new RequestTopic<>(peer, name, requests, responses, rules);
  }

  /** Returns the names that this peer has for others. */
  public AddressBook addressBook() {
    return new AddressBook(peer);
  }
}
