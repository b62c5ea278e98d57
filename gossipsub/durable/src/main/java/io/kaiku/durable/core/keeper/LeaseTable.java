package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * This keeper's votes on the owners of the buckets of one subscription. A member owns a bucket
 * while a majority of the keepers has granted it a lease.
 *
 * <p>A new lease needs a higher fencing token than any before it. With several keepers, a renewal
 * does not: a majority has accepted its token, and only this keeper may have granted a higher one
 * to a member that lost the vote.
 *
 * <p>A member with a role, such as a listener of one subtype, would acknowledge the events that a
 * member with another role needs. While such a member runs, it therefore gets no new lease.
 */
final class LeaseTable {

  /** How long a silent member keeps its share of the buckets. */
  private static final long MEMBER_TIMEOUT_MS = 3_000;

  // These limits keep a hostile member from using up the range of the tokens.
  private static final long MAX_TOKEN_STEP = 1_024;
  private static final long MAX_TOKEN_LEAD_MS = 100 * 365 * 86_400_000L;

  private final long[] tokens = new long[BucketOffsets.BUCKETS];

  /** The member that holds each lease, or 0. */
  private final long[] holders = new long[BucketOffsets.BUCKETS];

  private final long[] untilMs = new long[BucketOffsets.BUCKETS];
  private final Map<Long, Member> members = new LinkedHashMap<>();
  private boolean changed;
  private long heardMs = Long.MIN_VALUE;

  /** Until when members may hold leases that a lone keeper has lost with its store. */
  private long forgottenUntilMs = Long.MIN_VALUE;

  /** Until when members may hold leases that a majority of earlier keepers has granted. */
  private long inheritedUntilMs = Long.MIN_VALUE;

  record Standing(boolean isAvailable, long buckets) {}

  /** A member as of its latest heartbeat. */
  private static final class Member {
    final PeerId peer;
    long request;
    boolean available;
    @Nullable String role;
    long heardMs;
    SubscriptionDetails.Load load = SubscriptionDetails.Load.UNKNOWN;
    long granted;

    /** The {@link #digestOfOthers} that it has been sent. */
    long fellows;

    /** The heartbeat since which all its claims have been renewed with the same result, if any. */
    long steadySince = Long.MAX_VALUE;

    Member(PeerId peer) {
      this.peer = peer;
    }

    void onVote(Heartbeat heartbeat, long buckets, long digest) {
      long claimed = 0;
      boolean isSteady = available;
      for (Claim claim : heartbeat.claims()) {
        claimed |= claim.buckets();
        isSteady &= claim.renewal();
      }
      if (!isSteady || claimed != buckets) {
        steadySince = Long.MAX_VALUE;
      } else if (steadySince == Long.MAX_VALUE || granted != buckets || fellows != digest) {
        steadySince = request;
      }
      granted = buckets;
      fellows = digest;
    }
  }

  /** Restores what {@link #save} has written. Each lease counts as just renewed. */
  void restore(Bytes saved, long nowMs) {
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      tokens[bucket] = saved.beLong(16 * bucket);
      holders[bucket] = saved.beLong(16 * bucket + 8);
      untilMs[bucket] = nowMs + Leases.DURATION_MS;
    }
  }

  /**
   * Writes the tokens and holders if they have changed. They must be synced before a response is
   * sent.
   */
  void save(Consumer<Bytes> writer) {
    if (!changed) {
      return;
    }
    ByteBuffer saved = ByteBuffer.allocate(16 * BucketOffsets.BUCKETS);
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      saved.putLong(tokens[bucket]).putLong(holders[bucket]);
    }
    writer.accept(Bytes.wrap(saved.array()));
    changed = false;
  }

  /** Records that no earlier heartbeat would have the same response now. */
  void onGenerationChanged() {
    members.values().forEach(member -> member.steadySince = Long.MAX_VALUE);
  }

  /** Grants only renewals until a time. */
  void delayNewLeases(long endMs) {
    inheritedUntilMs = endMs;
  }

  /** Returns whether there is room for the member of a heartbeat. */
  boolean hasRoomFor(Heartbeat heartbeat, long nowMs) {
    return countMembers(nowMs) < Leases.MAX_MEMBERS || members.containsKey(heartbeat.client());
  }

  /** Forgets the members whose leases have ended, and counts the others. */
  int countMembers(long nowMs) {
    members.values().removeIf(member -> nowMs - member.heardMs > Leases.DURATION_MS);
    return members.size();
  }

  /** Returns whether a heartbeat has been overtaken, or uses the id of a member at another peer. */
  boolean isObsolete(PeerId from, Heartbeat heartbeat) {
    Member known = members.get(heartbeat.client());
    return known != null && (known.request >= heartbeat.request() || !known.peer.equals(from));
  }

  /**
   * Releases what a member no longer claims, and votes on its claims.
   *
   * @param mayVote false if this keeper may have forgotten a lease, so that it grants only
   *     renewals. Those are safe, because their member ignores them once its lease has lapsed.
   * @param isAlone whether it is the only keeper, whose votes alone decide
   * @param isCurrent whether the member and this keeper have the same generation, which a new lease
   *     requires
   */
  Leases vote(
      PeerId from,
      Heartbeat heartbeat,
      boolean mayVote,
      boolean isAlone,
      boolean isCurrent,
      long nowMs,
      long clockMs) {
    long maxToken = maxToken(clockMs);
    long member = heartbeat.client();
    Member state = members.computeIfAbsent(member, id -> new Member(from));
    state.request = heartbeat.request();
    state.role = heartbeat.role();
    state.heardMs = nowMs;
    boolean standsBy = standsBy(state, nowMs);
    state.available = heartbeat.available() && isCurrent && !standsBy;
    heardMs = nowMs;
    state.load = heartbeat.load();
    if (isAlone && forgottenUntilMs == Long.MIN_VALUE && renewsUnknownLease(heartbeat)) {
      forgottenUntilMs = nowMs + Leases.DURATION_MS;
    }
    boolean grantsNew =
        isCurrent && !standsBy && nowMs >= Math.max(forgottenUntilMs, inheritedUntilMs);
    long granted = 0;
    long outbid = 0;
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      Claim claim = claimOn(bucket, heartbeat);
      boolean holds = holders[bucket] == member;
      boolean isFree = holders[bucket] == 0 || nowMs >= untilMs[bucket];
      if (claim == null || claim.token() > maxToken) {
        set(bucket, holds ? 0 : holders[bucket], tokens[bucket]);
      } else if (claim.renewal()
          ? (holds || isFree)
          : (grantsNew && (holds || (isFree && mayVote)))) {
        if ((claim.renewal() && (!isAlone || claim.token() == tokens[bucket]))
            || claim.token() > tokens[bucket]
            || (holds && claim.token() == tokens[bucket])) {
          set(bucket, member, Math.max(tokens[bucket], claim.token()));
          untilMs[bucket] = nowMs + Leases.DURATION_MS;
          granted |= 1L << bucket;
        } else {
          outbid |= 1L << bucket;
        }
      }
    }
    state.onVote(heartbeat, granted, digestOfOthers(member, nowMs));
    return new Leases(granted, outbid, highestToken(), availableMembers(nowMs));
  }

  /**
   * Returns whether a heartbeat has only renewed leases, and would have the same result now. A
   * member times out long before its leases end, so it still holds them.
   */
  boolean isSteady(PeerId from, long client, long request, long nowMs) {
    Member member = members.get(client);
    return member != null
        && member.peer.equals(from)
        && member.steadySince <= request
        && request <= member.request
        && nowMs - member.heardMs < Leases.DURATION_MS
        && member.fellows == digestOfOthers(client, nowMs)
        && !standsBy(member, nowMs);
  }

  private boolean standsBy(Member member, long nowMs) {
    return member.role != null
        && !member.role.isEmpty()
        && otherRoleThan(member.role, nowMs) != null;
  }

  /** Returns the role of a running member that differs from a given one, or null. */
  @Nullable String otherRoleThan(@Nullable String role, long nowMs) {
    for (Member other : members.values()) {
      if (role != null
          && other.role != null
          && !other.role.equals(role)
          && nowMs - other.heardMs <= MEMBER_TIMEOUT_MS) {
        return other.role;
      }
    }
    return null;
  }

  /** Repeats the heartbeat of a member that {@link #isSteady}. */
  void renew(long client, long nowMs) {
    Member member = Objects.requireNonNull(members.get(client));
    member.heardMs = nowMs;
    heardMs = nowMs;
    for (long rest = member.granted; rest != 0; rest &= rest - 1) {
      untilMs[Long.numberOfTrailingZeros(rest)] = nowMs + Leases.DURATION_MS;
    }
  }

  /** Returns the sum of the random IDs of the other available members. */
  private long digestOfOthers(long client, long nowMs) {
    long sum = 0;
    for (var entry : members.entrySet()) {
      Member member = entry.getValue();
      sum +=
          entry.getKey() != client
                  && member.available
                  && nowMs - member.heardMs <= MEMBER_TIMEOUT_MS
              ? entry.getKey()
              : 0;
    }
    return sum;
  }

  private boolean renewsUnknownLease(Heartbeat heartbeat) {
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      Claim claim = claimOn(bucket, heartbeat);
      if (claim != null
          && claim.renewal()
          && holders[bucket] != heartbeat.client()
          && claim.token() >= tokens[bucket]) {
        return true;
      }
    }
    return false;
  }

  private long highestToken() {
    return Arrays.stream(tokens).max().orElseThrow();
  }

  /** Returns the highest token that a member may use. */
  long maxToken(long clockMs) {
    return Math.max(highestToken() + MAX_TOKEN_STEP, clockMs + MAX_TOKEN_LEAD_MS);
  }

  /**
   * Makes later leases exceed the token of a stored state, which their owners could not replace
   * otherwise.
   */
  void raiseToken(int bucket, long token) {
    set(bucket, holders[bucket], Math.max(tokens[bucket], token));
  }

  /**
   * Returns what the other members act on: the leases of a member, and whether it takes a share.
   */
  Standing standingOf(long client) {
    Member member = members.get(client);
    return member == null ? new Standing(false, 0) : new Standing(member.available, member.granted);
  }

  /**
   * Sends a {@link DurableMessage.Nudge} to the other members if one has joined, left or released.
   */
  void nudgeIfChanged(long client, Standing before, BiConsumer<PeerId, DurableMessage> sender) {
    Standing after = standingOf(client);
    if (before.isAvailable != after.isAvailable || (before.buckets & ~after.buckets) != 0) {
      members.forEach(
          (id, member) -> {
            if (id != client && member.available) {
              sender.accept(member.peer, new DurableMessage.Nudge(id));
            }
          });
    }
  }

  /** Returns when any member was last heard, or {@link Long#MIN_VALUE}. */
  long heardMs() {
    return heardMs;
  }

  /** Returns the member that holds a lease, or 0. */
  long holderOf(int bucket, long nowMs) {
    return nowMs < untilMs[bucket] ? holders[bucket] : 0;
  }

  /** Counts the members that have a share, or have given it up because they are stuck. */
  int countRunning(long nowMs) {
    return (int) running(nowMs).count();
  }

  List<Wire.MemberReport> report(long nowMs) {
    return running(nowMs)
        .map(
            entry ->
                SubscriptionDetails.member(
                    entry.getKey(),
                    entry.getValue().peer,
                    Long.bitCount(
                        BucketOffsets.filter(
                            -1, bucket -> holderOf(bucket, nowMs) == entry.getKey())),
                    entry.getValue().load))
        .toList();
  }

  private Stream<Map.Entry<Long, Member>> running(long nowMs) {
    return members.entrySet().stream()
        .filter(entry -> nowMs - entry.getValue().heardMs <= MEMBER_TIMEOUT_MS)
        .filter(entry -> entry.getValue().available || entry.getValue().load.stuck());
  }

  private List<Long> availableMembers(long nowMs) {
    return running(nowMs)
        .filter(entry -> entry.getValue().available)
        .map(Map.Entry::getKey)
        .toList();
  }

  private static @Nullable Claim claimOn(int bucket, Heartbeat heartbeat) {
    for (Claim claim : heartbeat.claims()) {
      if (BucketOffsets.contains(claim.buckets(), bucket)) {
        return claim;
      }
    }
    return null;
  }

  private void set(int bucket, long holder, long token) {
    changed |= holders[bucket] != holder || tokens[bucket] != token;
    holders[bucket] = holder;
    tokens[bucket] = token;
  }
}
