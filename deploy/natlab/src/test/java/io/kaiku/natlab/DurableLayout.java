package io.kaiku.natlab;

import java.util.List;
import java.util.Locale;

/** The keepers of {@link DurableCase}. */
enum DurableLayout {
  /** Three keepers with a leader. */
  GROUP,
  /** One keeper. */
  LONE,
  /** One keeper, which becomes a group. */
  GROWING,
  /** A group whose disks are so small that a topic can fill them. */
  SMALL_DISKS;

  boolean startsAsGroup() {
    return this == GROUP || this == SMALL_DISKS;
  }

  int diskMib() {
    return this == SMALL_DISKS ? 512 : 16 << 10;
  }

  /** Returns the keepers at the start. */
  List<DurableNode> keepers() {
    return this == LONE || this == GROWING ? List.of(DurableNode.KEEPER_EU) : DurableNode.KEEPERS;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
