package io.kaiku.natlab;

import java.util.List;
import java.util.Locale;

/** The services of {@link DurableCase}, by role and data centre. Each has a host of its own. */
enum DurableNode {
  KEEPER_EU,
  KEEPER_US,
  KEEPER_AP,
  /** The keeper that replaces keeper-ap. */
  SPARE_AP,
  PUBLISHER_EU,
  PUBLISHER_US,
  CONSUMER_EU,
  CONSUMER_AP;

  static final List<DurableNode> KEEPERS = List.of(KEEPER_EU, KEEPER_US, KEEPER_AP);
  static final List<DurableNode> PUBLISHERS = List.of(PUBLISHER_EU, PUBLISHER_US);
  static final List<DurableNode> CONSUMERS = List.of(CONSUMER_EU, CONSUMER_AP);
  static final List<DurableNode> CLIENTS =
      List.of(PUBLISHER_EU, PUBLISHER_US, CONSUMER_EU, CONSUMER_AP);
  static final List<DurableNode> EU = List.of(KEEPER_EU, PUBLISHER_EU, CONSUMER_EU);

  boolean isKeeper() {
    return !CLIENTS.contains(this);
  }

  /**
   * Returns the commands that give it its role. A fault of a store must not affect {@code live}.
   */
  List<String> commands() {
    return isKeeper()
        ? List.of("count live")
        : PUBLISHERS.contains(this)
            ? List.of("tick live", "keeper watch-status")
            : List.of("consume billing");
  }

  String dataCentre() {
    return toString().substring(name().indexOf('_') + 1);
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
