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
 * The messages that await validation, limited in number and bytes. One peer may use a quarter of
 * each limit and one topic half, but each may always have one message.
 *
 * <p>Messages with the same id but different content are queued side by side. Until their
 * signatures are verified, any of them may be a forgery, which must not suppress the genuine
 * message. An honest peer sends only one variant.
 */
final class ValidationQueue {
  private static final int MAX_VARIANTS = 4;

  private final int maxMessages;
  private final long maxBytes;
  private final Map<Long, Pending> byTicket = new LinkedHashMap<>();
  private final Map<Bytes, List<Pending>> byId = new HashMap<>();

  /** The quota usage of each first sender (by PeerId) and of each topic (by name). */
  private final Map<Object, Usage> usages = new HashMap<>();

  private long bytes;
  private long lastTicket;

  /** The pending messages of one peer or topic. */
  private static final class Usage {
    private int messages;
    private long bytes;
  }

  /** A pending message, with all peers that have sent it in order of arrival. */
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

  /**
   * Returns whether a received message is a duplicate. It is one if the same message awaits
   * validation, in which case the peer is added to its senders, or if the peer has already sent
   * different content with this id.
   */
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

  /** Adds a message. Returns null if a limit is reached. */
  @Nullable Pending add(MessageCache.Entry entry, boolean pulled, int topicLimit) {
    PeerId from = entry.from;
    Bytes id = entry.id;
    GossipMessage message = entry.message();
    List<Pending> variants = byId.getOrDefault(id, List.of());
    int size = message.encodedSize();
    if (byTicket.size() >= maxMessages
        || bytes + size > maxBytes
        || variants.size() >= MAX_VARIANTS
        || exceeds(from, maxMessages / 4, maxBytes / 4 - size)
        || exceeds(message.topic(), Math.min(topicLimit, maxMessages / 2), maxBytes / 2 - size)) {
      return null;
    }
    List<PeerId> sources = new ArrayList<>(2);
    sources.add(from);
    var pending =
        new Pending(++lastTicket, entry.receivedMs, id, message, entry.served, pulled, sources);
    byTicket.put(pending.ticket, pending);
    byId.computeIfAbsent(id, unused -> new ArrayList<>(1)).add(pending);
    account(pending, 1);
    return pending;
  }

  /** Returns whether this many messages or bytes take at least half of the smallest quota. */
  boolean fillsHalfOfQuota(int messages, long size, int topicLimit) {
    return 2L * messages >= Math.min(topicLimit, maxMessages / 4) || 2 * size >= maxBytes / 4;
  }

  /** Returns whether a message with this id is pending. */
  boolean contains(Bytes id) {
    return !byId.isEmpty() && byId.containsKey(id);
  }

  /** Removes and returns a message; null if it is no longer pending. */
  @Nullable Pending remove(long ticket) {
    Pending pending = byTicket.remove(ticket);
    if (pending != null) {
      release(pending);
    }
    return pending;
  }

  /** Returns the messages that have waited since {@code sinceMs} or longer, oldest first. */
  List<Pending> overdue(long sinceMs) {
    return byTicket.values().stream()
        .takeWhile(pending -> pending.receivedMs - sinceMs <= 0)
        .toList();
  }

  /**
   * Returns the message of a ticket (the id of a validation request), or null if it is no longer
   * pending.
   */
  @Nullable Pending get(long ticket) {
    return byTicket.get(ticket);
  }

  int size() {
    return byTicket.size();
  }

  /** Returns the encoded size of all pending messages. */
  long bytes() {
    return bytes;
  }

  private boolean exceeds(Object owner, int messages, long bytesBefore) {
    Usage usage = usages.get(owner);
    return usage != null && (usage.messages >= messages || usage.bytes > bytesBefore);
  }

  private void account(Pending pending, int sign) {
    int size = sign * pending.message.encodedSize();
    bytes += size;
    for (Object owner : List.of(pending.firstSource(), pending.message.topic())) {
      Usage usage = usages.computeIfAbsent(owner, unused -> new Usage());
      usage.messages += sign;
      usage.bytes += size;
      if (usage.messages == 0) {
        usages.remove(owner);
      }
    }
  }

  private void release(Pending pending) {
    account(pending, -1);
    byId.computeIfPresent(
        pending.id,
        (id, variants) -> {
          variants.removeIf(variant -> variant.ticket == pending.ticket);
          return variants.isEmpty() ? null : variants;
        });
  }
}
