package io.kaiku.nat.stun.core;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.reach.nat.StunMessage;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A basic STUN server (RFC 8489, section 12), which reports to each client the source address of
 * its Binding request. Not thread-safe.
 *
 * <p>A source address can be forged, so this class limits what a third party can be sent. A request
 * gets at most one response, the smallest that the RFC allows: 32 bytes for IPv4 and 44 for IPv6.
 * Responses are rate-limited per {@linkplain IpPrefix#siteOf network} and in total. Unlike the RFC,
 * it sends no error responses.
 *
 * <p>Its memory is constant. Networks are hashed with a secret key to a fixed number of token
 * buckets, so forged sources can neither grow a table nor evict the bucket of a victim.
 */
public final class StunResponder {
  private static final int HEADER_BYTES = 20;
  private static final int BUCKET_BITS = 12;

  /** Lower ports belong to services such as DNS and NTP, and not to clients. */
  private static final int MIN_SOURCE_PORT = 1_024;

  /** Attributes with lower types are comprehension-required (RFC 8489, section 14). */
  private static final int FIRST_OPTIONAL_ATTRIBUTE = 0x8000;

  /**
   * The maximum numbers of responses per second. The limit of one second may be used at once.
   *
   * @param perNetwork the limit for one IPv4 /24 or IPv6 /48
   */
  public record Limits(int total, int perNetwork) {}

  /** What to do with a packet. */
  public sealed interface Result {}

  /** The packet to send to the source of the request. */
  public record Respond(Bytes packet) implements Result {}

  /** Why a packet gets no response. The names appear in the counters {@code stun.dropped.*}. */
  public enum Drop implements Result {
    /** It is not a well-formed Binding request, or it requires an extension of STUN. */
    UNSUPPORTED,
    /** Its source cannot be a client. */
    SOURCE,
    /** Its network has reached its limit. */
    NETWORK_RATE,
    /** All networks together have reached their limit. */
    TOTAL_RATE
  }

  private final TokenBucket total;
  private final TokenBucket[] networks = new TokenBucket[1 << BUCKET_BITS];
  private final long hashKey;

  /** Creates a responder with full token buckets. */
  public StunResponder(Limits limits, RandomGenerator random, long nowMs) {
    total = new TokenBucket(limits.total, limits.total, nowMs);
    Arrays.setAll(networks, i -> new TokenBucket(limits.perNetwork, limits.perNetwork, nowMs));
    hashKey = random.nextLong() | 1;
  }

  /**
   * Decides on a packet.
   *
   * @param from the IP address and UDP port of its source
   */
  public Result handle(Multiaddr from, Bytes packet, long nowMs) {
    if (!(StunMessage.read(packet).orElse(null) instanceof StunMessage.Request request)
        || !hasOnlyOptionalAttributes(packet)) {
      return Drop.UNSUPPORTED;
    }
    if (!canBeClient(from)) {
      return Drop.SOURCE;
    }
    TokenBucket network = bucketOf(from.ip().orElseThrow());
    if (!network.has(1, nowMs)) {
      return Drop.NETWORK_RATE;
    }
    if (!total.take(nowMs)) {
      return Drop.TOTAL_RATE;
    }
    network.borrow(1, nowMs);
    return new Respond(new StunMessage.Response(request.id(), from, Optional.empty()).encoded());
  }

  /**
   * Returns whether the attributes fill the packet exactly, and all may be ignored. Ignoring
   * CHANGE-REQUEST, for example, would make a client conclude that its NAT does not filter.
   */
  private static boolean hasOnlyOptionalAttributes(Bytes packet) {
    int at = HEADER_BYTES;
    while (at + 4 <= packet.size() && packet.beU16(at) >= FIRST_OPTIONAL_ATTRIBUTE) {
      at += 4 + (packet.beU16(at + 2) + 3) / 4 * 4;
    }
    return at == packet.size();
  }

  private static boolean canBeClient(Multiaddr source) {
    AddressScope scope = source.scope();
    return scope != AddressScope.UNSPECIFIED
        && scope != AddressScope.MULTICAST
        && source.port(Protocol.UDP).orElseThrow() >= MIN_SOURCE_PORT;
  }

  /** Selects a bucket by multiply-shift hashing of the address family and the /24 or /48. */
  private TokenBucket bucketOf(InetAddress ip) {
    byte[] octets = ip.getAddress();
    long network = octets.length;
    for (int i = 0; i < (octets.length == 4 ? 3 : 6); i++) {
      network = (network << Byte.SIZE) | (octets[i] & 0xff);
    }
    return networks[(int) ((network * hashKey) >>> (Long.SIZE - BUCKET_BITS))];
  }
}
