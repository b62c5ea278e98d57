package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * How far a site has each {@linkplain OriginPlace origin}, including the events that have expired
 * there and those that it has given up. Mutable.
 *
 * <p>Old origins must be forgotten, although a site that was cut off can still offer their events.
 * For each site, the vector therefore keeps the highest stamp that it has forgotten, and counts the
 * events of unknown origins up to that stamp as present.
 */
public final class OriginVector {
  /** The most origins, and the most sites with forgotten ones. */
  public static final int MAX_ORIGINS = 1_024;

  private final Map<Long, OriginEnd> ends = new TreeMap<>();
  private final Map<String, Long> forgottenMs = new TreeMap<>();

  public Collection<OriginEnd> ends() {
    return Collections.unmodifiableCollection(ends.values());
  }

  public @Nullable OriginEnd endOf(long origin) {
    return ends.get(origin);
  }

  /** Returns the last number of an origin, or 0. */
  public long lastOf(long origin) {
    OriginEnd known = ends.get(origin);
    return known == null ? 0 : known.last();
  }

  public boolean has(OriginEnd end) {
    OriginEnd known = ends.get(end.origin());
    return known != null
        ? known.last() >= end.last()
        : end.last() == 0 || end.stampMs() <= forgottenMs.getOrDefault(end.site(), -1L);
  }

  /** Returns how many events up to an end it lacks. */
  public long lackOf(OriginEnd end) {
    return has(end) ? 0 : end.last() - lastOf(end.origin());
  }

  /** Adds the events up to an end. */
  public void raise(OriginEnd end) {
    if (end.last() > lastOf(end.origin())) {
      ends.put(end.origin(), end);
    }
  }

  /** Adds what another vector has of the origins that a third one knows. */
  public void raiseTo(OriginVector other, OriginVector relevant) {
    other.ends.values().stream()
        .filter(end -> relevant.ends.containsKey(end.origin()))
        .forEach(this::raise);
  }

  public void clear() {
    ends.clear();
    forgottenMs.clear();
  }

  /** Returns the highest stamp of a site, or 0. */
  public long stampOf(String site) {
    long highestMs = forgottenMs.getOrDefault(site, 0L);
    for (OriginEnd end : ends.values()) {
      highestMs = end.site().equals(site) ? Math.max(highestMs, end.stampMs()) : highestMs;
    }
    return highestMs;
  }

  /** Returns the highest stamp of all origins but one, or 0. */
  public long stampBesides(long origin) {
    long highestMs = 0;
    for (long stampMs : forgottenMs.values()) {
      highestMs = Math.max(highestMs, stampMs);
    }
    for (OriginEnd end : ends.values()) {
      highestMs = end.origin() == origin ? highestMs : Math.max(highestMs, end.stampMs());
    }
    return highestMs;
  }

  /** Removes an origin, whose events still count as present. */
  public void forget(OriginEnd end) {
    ends.remove(end.origin());
    forgottenMs.merge(end.site(), end.stampMs(), Math::max);
    if (forgottenMs.size() > MAX_ORIGINS) {
      forgottenMs.remove(
          Collections.min(forgottenMs.entrySet(), Map.Entry.comparingByValue()).getKey());
    }
  }

  public OriginVector copy() {
    return copyOf(site -> true);
  }

  /** Returns a copy with the origins of some sites. */
  public OriginVector copyOf(Predicate<String> sites) {
    var copy = new OriginVector();
    ends.values().stream().filter(end -> sites.test(end.site())).forEach(copy::raise);
    copy.forgottenMs.putAll(forgottenMs);
    copy.forgottenMs.keySet().removeIf(sites.negate());
    return copy;
  }

  public Wire.OriginVector toWire() {
    var wire = Wire.OriginVector.newBuilder();
    ends.values().forEach(end -> wire.addEnds(end.toWire()));
    forgottenMs.forEach(
        (site, stampMs) -> wire.addForgotten(new OriginEnd(0, site, 0, stampMs).toWire()));
    return wire.build();
  }

  public static OriginVector fromWire(Wire.OriginVector wire) throws MalformedException {
    var vector = new OriginVector();
    ValueDecoder.each(wire.getEndsList(), OriginEnd::fromWire).forEach(vector::raise);
    ValueDecoder.each(wire.getForgottenList(), OriginEnd::fromWire)
        .forEach(end -> vector.forgottenMs.put(end.site(), end.stampMs()));
    return vector;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof OriginVector that
        && ends.equals(that.ends)
        && forgottenMs.equals(that.forgottenMs);
  }

  @Override
  public int hashCode() {
    return Objects.hash(ends, forgottenMs);
  }

  @Override
  public String toString() {
    return ends.values() + " and the forgotten " + forgottenMs;
  }
}
