package io.kaiku.natlab;

import java.util.List;
import java.util.Locale;

/** The firewalls and addresses of the sites of {@link SitesCase}. */
enum SiteLayout {
  /** Every host reaches every other at its private address, as in a VPN. */
  OPEN,
  /** Every host may dial out, but only the nodes can be dialed. */
  INBOUND,
  /** Only the nodes reach each other. */
  CLOSED,
  /** Closed, and all sites have the same private range. */
  OVERLAPPING,
  /** Closed, and the nodes of us can only dial out. */
  NAT,
  /** Closed, and the nodes of three branches reach only those of the hub. */
  HUB;

  static final String HUB_SITE = "hub";

  /** Returns the fewest sites that show the layout. */
  List<String> sites() {
    return this == HUB ? List.of("eu", HUB_SITE, "ap", "us") : List.of("eu", "us");
  }

  /** Returns the number of nodes in a site. */
  int nodesIn(String site) {
    return this == HUB && !site.equals(HUB_SITE) ? 1 : 2;
  }

  /** Returns whether the router of a site forwards a public port to each of its nodes. */
  boolean forwardsPorts(String site) {
    return this != OPEN && !(this == NAT && site.equals("us"));
  }

  /** Returns whether the nodes of one site can dial those of another. */
  boolean canDial(String from, String to) {
    return !from.equals(to)
        && (this == OPEN || forwardsPorts(to))
        && (this != HUB || from.equals(HUB_SITE) || to.equals(HUB_SITE));
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
