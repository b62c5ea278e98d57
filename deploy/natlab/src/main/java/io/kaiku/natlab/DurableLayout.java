package io.kaiku.natlab;

import java.util.List;
import java.util.Locale;

/** The keepers of {@link DurableCase}, and how they order its topic. */
enum DurableLayout {
  /** Three keepers with one order and a leader. */
  GROUP,
  /** One keeper with one order. */
  LONE,
  /** Three keepers with one order for each publisher. */
  PUBLISHER;

  boolean isOrdered() {
    return this != PUBLISHER;
  }

  List<DurableNode> keepers() {
    return this == LONE ? List.of(DurableNode.KEEPER_EU) : DurableNode.KEEPERS;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
