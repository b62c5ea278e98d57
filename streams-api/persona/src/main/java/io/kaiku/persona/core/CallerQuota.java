package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * A set of requests with limits in total and per caller. Personas cost nothing, so callers that are
 * not in the address book share half of the total, and cannot displace those that are.
 */
final class CallerQuota {
  private record Holder(PeerId persona, boolean isContact) {}

  private final int total;
  private final int perPersona;
  private final Map<Bytes, Holder> holders = new LinkedHashMap<>();
  private final Map<PeerId, Integer> counts = new LinkedHashMap<>();
  private int strangers;

  CallerQuota(int total, int perPersona) {
    this.total = total;
    this.perPersona = perPersona;
  }

  boolean contains(Bytes request) {
    return holders.containsKey(request);
  }

  boolean hasRoom(PeerId persona, boolean isContact) {
    return holders.size() < total
        && (isContact || strangers < total / 2)
        && counts.getOrDefault(persona, 0) < perPersona;
  }

  /** Adds a request that is absent, and for which there {@linkplain #hasRoom is room}. */
  void add(Bytes request, PeerId persona, boolean isContact) {
    holders.put(request, new Holder(persona, isContact));
    counts.merge(persona, 1, Integer::sum);
    strangers += isContact ? 0 : 1;
  }

  void remove(Bytes request) {
    Holder holder = holders.remove(request);
    if (holder != null) {
      counts.computeIfPresent(holder.persona, (persona, count) -> count == 1 ? null : count - 1);
      strangers -= holder.isContact ? 0 : 1;
    }
  }

  int size() {
    return holders.size();
  }
}
