package io.kaiku.swarm.limits;

import io.kaiku.swarm.limits.ScopeLimit.Counts;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;

/**
 * Resource limits for connections and substreams ({@code kaiku.swarm.limits}).
 *
 * @param scopes the limit for each kind of scope; the constructor throws {@link
 *     IllegalArgumentException} if a kind is missing
 * @param prefixes limits on inbound connections per IP prefix
 */
public record LimitsConfig(Map<ScopeKind, ScopeLimit> scopes, PrefixLimitsConfig prefixes) {
  /** The prefix of the settings keys. */
  public static final String KEY = "kaiku.swarm.limits.";

  private static final long BYTES_PER_CONNECTION = 100 << 10;
  private static final int MIN_CONNECTIONS = 256;
  private static final int MAX_CONNECTIONS = 1 << 20;
  private static final int STREAMS_PER_CONNECTION = 16;

  public LimitsConfig {
    Map<ScopeKind, ScopeLimit> copy = new EnumMap<>(ScopeKind.class);
    copy.putAll(scopes);
    for (ScopeKind kind : ScopeKind.values()) {
      if (!copy.containsKey(kind)) {
        throw new IllegalArgumentException(KEY + kind.key() + " is missing");
      }
    }
    scopes = Collections.unmodifiableMap(copy);
  }

  /**
   * Returns default limits scaled to the size of the process.
   *
   * <ul>
   *   <li>One connection per 100 KiB of heap (5,242 for 512 MiB), using at most half of the file
   *       descriptors.
   *   <li>In addition, half as many half-open connections, and at most 1,024.
   *   <li>Half of the inbound connections for one IP prefix.
   *   <li>16 substreams per connection.
   *   <li>8 connections per peer, as in go-libp2p.
   * </ul>
   *
   * <p>Memory is not limited here, but by the budget that the muxers share.
   *
   * @param memoryBytes the maximum heap size
   * @param fileDescriptors the maximum number of open files
   */
  public static LimitsConfig scaled(long memoryBytes, long fileDescriptors) {
    long byMemory = Math.max(MIN_CONNECTIONS, memoryBytes / BYTES_PER_CONNECTION);
    long byFiles = Math.max(16, fileDescriptors / 2);
    int connections = (int) Math.min(MAX_CONNECTIONS, Math.min(byMemory, byFiles));
    int streams = connections * STREAMS_PER_CONNECTION;
    int halfOpen = Math.min(1_024, connections / 2);
    int perDirection = connections - connections / 10; // room for the other direction

    Map<ScopeKind, ScopeLimit> scopes = new EnumMap<>(ScopeKind.class);
    scopes.put(
        ScopeKind.SYSTEM,
        new ScopeLimit(new Counts(perDirection, perDirection, connections), new Counts(streams)));
    scopes.put(
        ScopeKind.TRANSIENT,
        new ScopeLimit(
            new Counts(halfOpen, halfOpen, 2 * halfOpen), new Counts(Math.min(4_096, streams))));
    scopes.put(ScopeKind.PEER, new ScopeLimit(new Counts(8), new Counts(1_024, 2_048, 2_048)));
    scopes.put(
        ScopeKind.PROTOCOL,
        new ScopeLimit(Counts.UNLIMITED, new Counts(Math.max(2_048, streams / 2))));
    scopes.put(
        ScopeKind.PROTOCOL_PEER, new ScopeLimit(Counts.UNLIMITED, new Counts(512, 1_024, 1_024)));
    scopes.put(
        ScopeKind.CONNECTION, new ScopeLimit(new Counts(1), new Counts(1_000, 2_048, 2_048)));
    return new LimitsConfig(scopes, PrefixLimitsConfig.of(perDirection / 2));
  }

  public LimitsConfig with(ScopeKind kind, ScopeLimit limit) {
    Map<ScopeKind, ScopeLimit> changed = new EnumMap<>(scopes);
    changed.put(kind, limit);
    return new LimitsConfig(changed, prefixes);
  }

  public LimitsConfig with(PrefixLimitsConfig other) {
    return new LimitsConfig(scopes, other);
  }

  /** Returns the limit for a kind of scope. */
  public ScopeLimit of(ScopeKind kind) {
    ScopeLimit limit = scopes.get(kind);
    if (limit == null) {
      throw new IllegalStateException("no limit for " + kind);
    }
    return limit;
  }
}
