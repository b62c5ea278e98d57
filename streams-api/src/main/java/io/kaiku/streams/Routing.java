package io.kaiku.streams;

import io.kaiku.kernel.addr.AddressScope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.NotUsed;
import org.apache.pekko.japi.Pair;
import org.apache.pekko.japi.function.Creator;
import org.apache.pekko.stream.javadsl.Source;

/**
 * A strategy for finding peers: by ID ({@code Routing<PeerId>}, peer routing), or by the name of
 * something that they provide ({@code Routing<String>}, content routing).
 *
 * <p>Results are emitted as they are found, and cancelling the stream ends the lookup. The default
 * methods combine routings. {@link #parallel}, {@link #race} and {@link #fallback} treat a routing
 * that fails as one that has no further results.
 *
 * <pre>{@code
 * Routing<PeerId> registry =
 *     id -> Source.single(new Located(id, addressesFromRegistry(id), "registry"));
 *
 * Peer.builder().routing(dht -> registry.cached(Duration.ofMinutes(1), 1_000).fallback(dht));
 * }</pre>
 *
 * @param <K> the type of the lookup key
 * @see PeerBuilder#routing
 */
@FunctionalInterface
public interface Routing<K> {
  /** Returns a source that performs a new lookup each time it is run. */
  Source<Located, NotUsed> find(K key);

  /** Returns a routing that queries both routings concurrently and merges their results. */
  default Routing<K> parallel(Routing<K> other) {
    return key -> findIgnoringFailure(key).merge(other.findIgnoringFailure(key));
  }

  /**
   * Returns a routing that queries both routings concurrently, and emits all results of the first
   * that finds anything.
   */
  default Routing<K> race(Routing<K> other) {
    return key ->
        findIgnoringFailure(key)
            .prefixAndTail(1)
            .merge(other.findIgnoringFailure(key).prefixAndTail(1))
            .filter(results -> !results.first().isEmpty())
            .take(1)
            .flatMapConcat(results -> Source.from(results.first()).concat(results.second()));
  }

  /** Returns a routing that queries {@code other} only if this routing finds nothing. */
  default Routing<K> fallback(Routing<K> other) {
    return key -> findIgnoringFailure(key).orElse(lazy(() -> other.findIgnoringFailure(key)));
  }

  /** Returns a routing that ends the lookup after {@code limit} results. */
  default Routing<K> first(int limit) {
    return key -> find(key).take(limit);
  }

  /**
   * Returns a routing that keeps only addresses of the given scopes, and omits peers that have
   * none.
   */
  default Routing<K> scoped(AddressScope... scopes) {
    Set<AddressScope> allowed = Set.of(scopes);
    return key ->
        find(key)
            .map(
                located ->
                    new Located(
                        located.peer(),
                        located.addresses().stream()
                            .filter(address -> allowed.contains(address.scope()))
                            .toList(),
                        located.by()))
            .filter(located -> !located.addresses().isEmpty());
  }

  /**
   * Returns a routing that caches the results of each lookup. Empty results are not cached.
   *
   * @param ttl how long results stay valid
   * @param limit the maximum number of cached keys; the least recently used is evicted first
   */
  default Routing<K> cached(Duration ttl, int limit) {
    record CacheEntry(List<Located> found, long expiryNanos) {}

    Map<K, CacheEntry> cache =
        Collections.synchronizedMap(
            new LinkedHashMap<>(16, 0.75f, true) {
              private static final long serialVersionUID = 1;

              @Override
              protected boolean removeEldestEntry(Map.Entry<K, CacheEntry> eldest) {
                return size() > limit;
              }
            });
    return key ->
        lazy(
            () -> {
              CacheEntry entry = cache.get(key);
              if (entry != null && System.nanoTime() - entry.expiryNanos < 0) {
                return Source.from(entry.found);
              }
              return find(key)
                  .statefulMap(
                      ArrayList<Located>::new,
                      (found, located) -> {
                        found.add(located);
                        return Pair.create(found, located);
                      },
                      found -> {
                        if (!found.isEmpty()) {
                          cache.put(
                              key,
                              new CacheEntry(
                                  List.copyOf(found), System.nanoTime() + ttl.toNanos()));
                        }
                        return Optional.empty();
                      });
            });
  }

  private Source<Located, NotUsed> findIgnoringFailure(K key) {
    return find(key).onErrorComplete();
  }

  /** Defers the creation of a source until there is demand. */
  private static Source<Located, NotUsed> lazy(Creator<Source<Located, NotUsed>> source) {
    return Source.lazySource(source).mapMaterializedValue(results -> NotUsed.getInstance());
  }
}
