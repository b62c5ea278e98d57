package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The keepers that a group should have. Its leader adds and removes keepers until it has them.
 *
 * @param keepers the data centre of each
 * @param preferredDataCentre where the leader should be; empty for anywhere
 */
public record GroupPlan(SequencedMap<PeerId, String> keepers, String preferredDataCentre) {
  /** The most keepers. Replacing a keeper needs room for one more in the manifest. */
  public static final int MAX_KEEPERS = 7;

  /** Checks the plan. */
  public GroupPlan {
    if (keepers.isEmpty() || keepers.size() > MAX_KEEPERS) {
      throw new IllegalArgumentException("a keeper group needs 1 to " + MAX_KEEPERS + " keepers");
    }
    if (!keepers.values().stream().allMatch(DurableMessage::fitsText)) {
      throw new IllegalArgumentException("the name of a data centre is too long");
    }
    if (!preferredDataCentre.isEmpty() && !keepers.containsValue(preferredDataCentre)) {
      throw new IllegalArgumentException(
          "no keeper is in the preferred data centre " + preferredDataCentre);
    }
    keepers = Collections.unmodifiableSequencedMap(new TreeMap<>(keepers));
  }

  /** Returns the plan of a lone keeper. */
  public static GroupPlan of(PeerId keeper, String dataCentre) {
    return new GroupPlan(new TreeMap<>(Collections.singletonMap(keeper, dataCentre)), "");
  }

  /** Returns the size of a majority of some keepers. */
  public static int copiesOf(Map<PeerId, String> keepers) {
    return keepers.size() / 2 + 1;
  }

  /** Returns the fewest data centres in which a majority of some keepers can be. */
  public static int dataCentresOf(Map<PeerId, String> keepers) {
    List<Integer> sizes =
        keepers.values().stream()
            .distinct()
            .map(place -> Collections.frequency(keepers.values(), place))
            .sorted(Comparator.reverseOrder())
            .toList();
    int places = 0;
    for (int copies = 0; copies < copiesOf(keepers); places++) {
      copies += sizes.get(places);
    }
    return places;
  }

  /**
   * Returns why a majority of some keepers may miss an acknowledgement rule, or null if every
   * majority meets the rule.
   */
  public static @Nullable String shortfallOf(
      Map<PeerId, String> keepers, int copies, int dataCentres) {
    if (copies > copiesOf(keepers)) {
      return "it requires "
          + copies
          + " copies, but "
          + copiesOf(keepers)
          + " of these "
          + keepers.size()
          + " keepers can acknowledge an event";
    }
    return dataCentres > 1 && dataCentres > dataCentresOf(keepers)
        ? "it requires "
            + dataCentres
            + " data centres, but a majority of these keepers is in "
            + dataCentresOf(keepers)
        : null;
  }

  Wire.GroupPlan toWire() {
    return Wire.GroupPlan.newBuilder()
        .addAllKeepers(ValueEncoder.keepers(keepers))
        .setPreferredDataCentre(preferredDataCentre)
        .build();
  }

  static GroupPlan fromWire(Wire.GroupPlan wire) throws MalformedException {
    try {
      return new GroupPlan(
          ValueDecoder.keepers(wire.getKeepersList()), wire.getPreferredDataCentre());
    } catch (IllegalArgumentException e) {
      throw new MalformedException("the plan of a group is invalid: " + e.getMessage(), e);
    }
  }
}
