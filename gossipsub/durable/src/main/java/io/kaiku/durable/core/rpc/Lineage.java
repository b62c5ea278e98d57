package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;

/**
 * The part of a record's header that only a replicated topic has.
 *
 * @param home the site whose log has this record
 * @param gaps the events that this site has given up since its previous record
 * @param index how far the log has each origin after this record if it {@link #isIndexed}, and
 *     otherwise empty
 */
public record Lineage(OriginPlace place, String home, List<Gap> gaps, List<OriginEnd> index) {
  /** A record has an index if it contains an event whose local number is a multiple of this. */
  public static final int INDEX_INTERVAL = 64;

  /**
   * Events that had expired in all reachable sites before they were imported.
   *
   * @param missed how many of them consumers are notified of. Those that a new site has never been
   *     able to import do not count.
   */
  public record Gap(OriginEnd end, long first, long missed) {
    public Wire.OriginGap toWire() {
      return Wire.OriginGap.newBuilder()
          .setEnd(end.toWire())
          .setFirst(first)
          .setMissed(missed)
          .build();
    }

    public static Gap fromWire(Wire.OriginGap wire) throws MalformedException {
      OriginEnd end = OriginEnd.fromWire(wire.getEnd());
      long missed = ValueDecoder.number(wire.getMissed());
      if (wire.getFirst() < 1 || missed > end.last() - wire.getFirst() + 1) {
        throw new MalformedException("a gap has more events than its bounds allow");
      }
      return new Gap(end, wire.getFirst(), missed);
    }
  }

  /** Returns whether the record with these local numbers has an index. */
  public static boolean isIndexed(long first, long last) {
    return (first - 1) / INDEX_INTERVAL != last / INDEX_INTERVAL;
  }

  /** Returns how many events of some origins the site has missed just before this record. */
  public long missed(OriginFilter origins) {
    long missed = 0;
    for (Gap gap : gaps) {
      missed += origins.admits(gap.end.site(), home) ? gap.missed : 0;
    }
    return missed;
  }

  Wire.Lineage toWire() {
    Wire.Lineage.Builder wire = place.toWire().setHome(home.equals(place.site()) ? "" : home);
    gaps.forEach(gap -> wire.addGaps(gap.toWire()));
    index.forEach(end -> wire.addIndex(end.toWire()));
    return wire.build();
  }

  static Lineage fromWire(Wire.Lineage wire) throws MalformedException {
    return new Lineage(
        OriginPlace.fromWire(wire),
        wire.getHome().isEmpty() ? wire.getSite() : wire.getHome(),
        ValueDecoder.each(wire.getGapsList(), Gap::fromWire),
        ValueDecoder.each(wire.getIndexList(), OriginEnd::fromWire));
  }
}
