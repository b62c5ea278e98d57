package io.kaiku.records.core;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Serves requests from a {@link SlotStore}, and limits the signatures that a network can cost. */
final class RecordServer {
  /** The number of entries that one network may send at once, and per second. */
  static final int BURST = 2_048;

  private static final int ENTRIES_PER_SECOND = 256;
  private static final int MAX_RATE_LIMITERS = 4_096;

  /** The network of the local peer. */
  private static final String LOCAL = "local";

  /** The network of all senders without an IP address. */
  private static final String UNKNOWN = "unknown";

  private final PeerId self;
  private final SlotStore store;
  private final SignedEntry.Verifier verifier;

  /** The network of each connected peer. */
  private final Map<PeerId, String> networks = new LinkedHashMap<>();

  private final LinkedHashMap<String, TokenBucket> rates = new LinkedHashMap<>(16, 0.75f, true);

  RecordServer(PeerId self, SlotStore store, SignedEntry.Verifier verifier) {
    this.self = self;
    this.store = store;
    this.verifier = verifier;
  }

  void connected(PeerId peer, Multiaddr address) {
    networks.put(peer, networkOf(address));
  }

  void disconnected(PeerId peer) {
    networks.remove(peer);
  }

  /**
   * Returns the unit to which quotas apply: a public /24 or /48, or a host of a private network. A
   * relayed peer belongs to the network of its relay.
   */
  static String networkOf(Multiaddr address) {
    InetAddress ip = address.ip().orElse(null);
    if (ip == null) {
      return UNKNOWN;
    }
    IpPrefix network =
        address.scope().isFar()
            ? IpPrefix.siteOf(ip)
            : IpPrefix.of(ip, ip instanceof Inet4Address ? 32 : 64);
    return network.toString();
  }

  Response serve(PeerId from, RecordMessage request, long nowMs, Consumer<RecordEvent> events) {
    store.expire(nowMs, events);
    return switch (request) {
      case RecordMessage.Get(var key, var have, int offset) -> {
        SlotMap replica = store.replica(key);
        List<Bytes> page = Pages.of(replica.newerThan(have), offset);
        yield new Response(ServerOutcome.OK, nowMs, replica.versions(), page);
      }
      case RecordMessage.Put(var entry) -> put(from, entry, nowMs, events);
      case RecordMessage.Repair(var entries) -> {
        for (Bytes entry : entries) {
          ServerOutcome outcome = put(from, entry, nowMs, events).outcome();
          if (outcome == ServerOutcome.INVALID || outcome == ServerOutcome.RATE_LIMITED) {
            yield empty(outcome, nowMs);
          }
        }
        yield empty(ServerOutcome.OK, nowMs);
      }
      case Response response -> empty(ServerOutcome.INVALID, nowMs);
    };
  }

  private Response put(PeerId from, Bytes encoded, long nowMs, Consumer<RecordEvent> events) {
    String network = from.equals(self) ? LOCAL : networks.getOrDefault(from, UNKNOWN);
    if (!rateOf(network, nowMs).take(nowMs)) {
      return reject(ServerOutcome.RATE_LIMITED, Metric.REJECTED_RATE, nowMs, events);
    }
    SignedEntry entry;
    try {
      entry = verifier.verify(encoded);
    } catch (MalformedException e) {
      return reject(ServerOutcome.INVALID, Metric.REJECTED_INVALID, nowMs, events);
    }
    if (!entry.version().isLive(nowMs)) {
      return reject(ServerOutcome.CLOCK_SKEW, Metric.REJECTED_CLOCK, nowMs, events);
    }
    SignedGrant grant = entry.grant();
    SignedEntry previous = store.replica(grant.key().hash()).get(grant.slot());
    ServerOutcome outcome =
        store.put(entry, new Origin(network, from.equals(grant.writer())), events);
    if (outcome == ServerOutcome.FULL) {
      return reject(outcome, Metric.REJECTED_FULL, nowMs, events);
    }
    if (previous == null || entry.version().supersedes(previous.version())) {
      events.accept(new RecordEvent.Counted(Metric.STORE_ACCEPTED, 1));
    }
    return previous != null && (outcome != ServerOutcome.OK || previous.grant().overlaps(grant))
        ? new Response(outcome, nowMs, List.of(), List.of(previous.encoded()))
        : empty(outcome, nowMs);
  }

  private TokenBucket rateOf(String network, long nowMs) {
    TokenBucket rate =
        rates.computeIfAbsent(network, first -> new TokenBucket(BURST, ENTRIES_PER_SECOND, nowMs));
    if (rates.size() > MAX_RATE_LIMITERS) {
      rates.pollFirstEntry();
    }
    return rate;
  }

  private static Response reject(
      ServerOutcome outcome, Metric metric, long nowMs, Consumer<RecordEvent> events) {
    events.accept(new RecordEvent.Counted(metric, 1));
    return empty(outcome, nowMs);
  }

  private static Response empty(ServerOutcome outcome, long nowMs) {
    return new Response(outcome, nowMs, List.of(), List.of());
  }
}
