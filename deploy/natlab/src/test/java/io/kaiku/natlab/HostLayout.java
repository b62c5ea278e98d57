package io.kaiku.natlab;

import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * The hosts of {@link DeliveryCase}, each in its own namespace: a publisher and a subscriber in eu,
 * two subscribers in us, and one in ap.
 *
 * @param subscribers the hosts of eu-1, us-1, us-2 and ap-1
 * @param relays two hosts at public sites if the data centres are behind NATs, and otherwise none
 */
record HostLayout(Host publisher, List<Host> subscribers, List<Host> relays) {

  /** The kinds of addresses. Kaiku's timeouts differ between private and public ones. */
  enum Addresses {
    /** Routed private addresses, as in a VPN. */
    PRIVATE(10, "private", "10.%d.0.%d"),
    /** Public addresses. */
    PUBLIC(20, "public", "45.%d.0.%d"),
    /** Private addresses behind NATs that prevent hole punching, and public relays. */
    NAT(30, "random", "192.168.%d.%d");

    private final int siteOffset;
    private final String siteKind;
    private final String pattern;

    Addresses(int siteOffset, String siteKind, String pattern) {
      this.siteOffset = siteOffset;
      this.siteKind = siteKind;
      this.pattern = pattern;
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  record Host(String name, String dataCentre, String namespace, String address) {
    @Override
    public String toString() {
      return name;
    }
  }

  /** Creates the namespaces. Call it at most once for each kind of addresses. */
  static HostLayout create(Addresses kind) {
    return new HostLayout(
        host(kind, "publisher", "eu", 1, 2),
        List.of(
            host(kind, "eu-1", "eu", 1, 3),
            host(kind, "us-1", "us", 2, 2),
            host(kind, "us-2", "us", 2, 3),
            host(kind, "ap-1", "ap", 3, 2)),
        kind == Addresses.NAT
            ? List.of(
                host(Addresses.PUBLIC, "relay-1", "", 4, 2),
                host(Addresses.PUBLIC, "relay-2", "", 5, 2))
            : List.of());
  }

  /** Creates a host. The host with the number 2 comes with its site, so it must be the first. */
  static Host host(Addresses kind, String name, String dataCentre, int index, int number) {
    int site = kind.siteOffset + index;
    String address = String.format(Locale.ROOT, kind.pattern, site, number);
    if (number == 2) {
      return new Host(name, dataCentre, Lab.site(site, kind.siteKind), address);
    }
    Lab.sh("\"$LAB\" host " + site + " " + number);
    return new Host(name, dataCentre, "host" + site + "-" + number, address);
  }

  /** Returns the hosts of the subscribers in a data centre. */
  List<Host> subscribersIn(String dataCentre) {
    return subscribers.stream().filter(host -> host.dataCentre.equals(dataCentre)).toList();
  }

  /** Returns the hosts of the publisher and the subscribers. */
  List<Host> services() {
    return Stream.concat(Stream.of(publisher), subscribers.stream()).toList();
  }

  /** Returns the hosts through which services join: the relays, or else only eu-1. */
  List<Host> seeds() {
    return relays.isEmpty() ? subscribersIn("eu") : relays;
  }
}
