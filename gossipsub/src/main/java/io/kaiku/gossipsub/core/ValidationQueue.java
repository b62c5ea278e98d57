package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Messages that wait for their verdict, bounded in number and bytes, of which one peer takes at
 * most a quarter, and one topic half, or one message.
 *
 * <p>A second message with the id of a waiting one but other content waits beside it: before
 * signatures are checked nobody knows which of them is forged, and a forgery must not keep the
 * message out whose id it took. A peer that is honest sends one of them only.
 */
final class ValidationQueue {
  private static final int MAX_VARIANTS = 4;

  private final int maxMessages;
  private final long maxBytes;
  private final Map<Long, Pending> byTicket = new LinkedHashMap<>();
  private final Map<Bytes, List<Pending>> byId = new HashMap<>();

  /** By PeerId, and by the name of the topic. */
  private final Map<Object, Share> shares = new HashMap<>();

  private long bytes;
  private long lastTicket;

  /** What waits of a peer that sent it first, or of a topic. */
  private static final class Share {
    private int messages;
    private long bytes;
  }

  /** A message that waits, and every peer that sent it meanwhile, the first of them first. */
  record Pending(
      long ticket,
      long receivedMs,
      Bytes id,
      GossipMessage message,
      Extension.Served served,
      boolean pulled,
      List<PeerId> sources) {
    PeerId firstSource() {
      return sources.getFirst();
    }
  }

  ValidationQueue(int maxMessages, long maxBytes) {
    this.maxMessages = maxMessages;
    this.maxBytes = maxBytes;
  }

  /** Whether a message waits already, or another that the peer sent with its id. */
  boolean addSourceIfPending(PeerId from, Bytes id, GossipMessage message) {
    for (Pending variant : byId.getOrDefault(id, List.of())) {
      if (variant.sources.contains(from) && variant.message.topic().equals(message.topic())) {
        return true;
      }
      if (variant.message.equals(message)) {
        variant.sources.add(from);
        return true;
      }
    }
    return false;
  }

  /** Lets a message wait; null if there is no place for it. */
  @Nullable Pending add(MessageCache.Entry came, boolean pulled, int maxOfTopic) {
    PeerId from = came.from;
    Bytes id = came.id;
    GossipMessage message = came.message;
    List<Pending> variants = byId.getOrDefault(id, List.of());
    int size = message.encodedSize();
    if (byTicket.size() >= maxMessages
        || bytes + size > maxBytes
        || variants.size() >= MAX_VARIANTS
        || exceeds(from, maxMessages / 4, maxBytes / 4 - size)
        || exceeds(message.topic(), Math.min(maxOfTopic, maxMessages / 2), maxBytes / 2 - size)) {
      return null;
    }
    List<PeerId> sources = new ArrayList<>(2);
    sources.add(from);
    var pending =
        new Pending(++lastTicket, came.receivedMs, id, message, came.served, pulled, sources);
    byTicket.put(pending.ticket, pending);
    byId.computeIfAbsent(id, unused -> new ArrayList<>(1)).add(pending);
    account(pending, 1);
    return pending;
  }

  /** Returns whether this many messages or bytes take at least half of the smallest share. */
  boolean fillsHalfOfQuota(int messages, long size, int maxOfTopic) {
    return 2L * messages >= Math.min(maxOfTopic, maxMessages / 4) || 2 * size >= maxBytes / 4;
  }

  /** Whether a message with this id waits. */
  boolean contains(Bytes id) {
    return !byId.isEmpty() && byId.containsKey(id);
  }

  /** Ends the waiting of one message; null if it waits no longer. */
  @Nullable Pending remove(long ticket) {
    Pending pending = byTicket.remove(ticket);
    if (pending != null) {
      forget(pending);
    }
    return pending;
  }

  /** Returns the messages that have waited since {@code sinceMs} or longer, oldest first. */
  List<Pending> overdue(long sinceMs) {
    return byTicket.values().stream().takeWhile(one -> one.receivedMs - sinceMs <= 0).toList();
  }

  /** Returns the message of a ticket, or null if it is no longer pending. */
  @Nullable Pending get(long ticket) {
    return byTicket.get(ticket);
  }

  int size() {
    return byTicket.size();
  }

  /** What waits, in bytes. */
  long bytes() {
    return bytes;
  }

  private boolean exceeds(Object whose, int messages, long bytesBefore) {
    Share share = shares.get(whose);
    return share != null && (share.messages >= messages || share.bytes > bytesBefore);
  }

  private void account(Pending pending, int sign) {
    int size = sign * pending.message.encodedSize();
    bytes += size;
    for (Object whose : List.of(pending.firstSource(), pending.message.topic())) {
      Share share = shares.computeIfAbsent(whose, unused -> new Share());
      share.messages += sign;
      share.bytes += size;
      if (share.messages == 0) {
        shares.remove(whose);
      }
    }
  }

  private void forget(Pending pending) {
    account(pending, -1);
    byId.computeIfPresent(
        pending.id,
        (id, variants) -> {
          variants.removeIf(variant -> variant.ticket == pending.ticket);
          return variants.isEmpty() ? null : variants;
        });
  }
}
