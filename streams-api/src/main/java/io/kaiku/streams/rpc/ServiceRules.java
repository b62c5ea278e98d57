package io.kaiku.streams.rpc;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.codec.Codec;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The rules of a request topic or an RPC service, on which its callers and servers should agree.
 * Immutable. The lists in {@code kaiku.services.access} take precedence.
 */
public final class ServiceRules {
  private static final ServiceRules OPEN =
      new ServiceRules(null, null, type -> null, Scope.network(), Duration.ofMinutes(2));

  final @Nullable List<String> servers;
  final @Nullable List<String> callers;
  final Function<Type, @Nullable Codec<?>> codecs;
  final Scope scope;
  final Duration idleTimeout;

  private ServiceRules(
      @Nullable List<String> servers,
      @Nullable List<String> callers,
      Function<Type, @Nullable Codec<?>> codecs,
      Scope scope,
      Duration idleTimeout) {
    this.scope = scope;
    this.idleTimeout = idleTimeout;
    this.servers = servers;
    this.callers = callers;
    this.codecs = codecs;
  }

  /** Returns the rules under which every member of the network may serve and call. */
  public static ServiceRules open() {
    return OPEN;
  }

  /**
   * Returns a copy under which callers use only these servers: peer IDs, or names in the {@link
   * AddressBook}.
   */
  public ServiceRules withServers(String... namesOrPeers) {
    return new ServiceRules(List.of(namesOrPeers), callers, codecs, scope, idleTimeout);
  }

  /**
   * Returns a copy under which servers accept only these callers: peer IDs, or names in the {@link
   * AddressBook}.
   */
  public ServiceRules withCallers(String... namesOrPeers) {
    return new ServiceRules(servers, List.of(namesOrPeers), codecs, scope, idleTimeout);
  }

  /**
   * Returns a copy with other codecs for the arguments and results of an RPC service.
   *
   * @param codecOfType returns the codec of a type, or null for the default: {@code Bytes} and
   *     {@code byte[]} as they are, protobuf messages as protobuf, and all else as JSON
   */
  public ServiceRules withCodecs(Function<Type, @Nullable Codec<?>> codecOfType) {
    return new ServiceRules(
        servers, callers, Objects.requireNonNull(codecOfType, "codecOfType"), scope, idleTimeout);
  }

  /**
   * Returns a copy with the scope in which each key of a service {@linkplain
   * ServiceDefinition#serveByKey by key} has one owner. Only servers need it. With {@link
   * Scope#eachSite}, a call stays in its site.
   */
  public ServiceRules withScope(Scope ofOwners) {
    return new ServiceRules(
        servers, callers, codecs, Objects.requireNonNull(ofOwners, "scope"), idleTimeout);
  }

  /**
   * Returns a copy that closes the object of a key after this time without a call. The default is
   * two minutes.
   */
  public ServiceRules withIdleTimeout(Duration timeout) {
    if (timeout.compareTo(Duration.ofMillis(10)) < 0) {
      throw new KaikuException.Misconfigured(
          "timeout", "the idle timeout is " + timeout, "use at least 10 ms");
    }
    return new ServiceRules(servers, callers, codecs, scope, timeout);
  }
}
