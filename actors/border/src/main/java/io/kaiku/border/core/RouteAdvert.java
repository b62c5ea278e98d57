package io.kaiku.border.core;

import com.google.protobuf.ByteString;
import io.kaiku.border.proto.BorderAdvert;
import io.kaiku.border.proto.BorderRoute;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;

/**
 * What a peer sends its direct neighbours about border nodes. It replaces its previous advert.
 *
 * <p>A border node lists itself first, and then its best route to each other border node. A service
 * lists border nodes that it knows, which are only hints: the receiver dials them to find out more.
 */
public record RouteAdvert(Kind kind, List<Route> routes) {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/border/1.0.0";

  /** The maximum number of routes, and thus of border nodes in a network. */
  static final int MAX_ROUTES = 64;

  /** The maximum size of a message, which holds {@link #MAX_ROUTES} routes of any size. */
  public static final int MAX_BYTES = 256 << 10;

  /** The response to an advert. It is sent as the end of the substream. */
  public static final RouteAdvert ACK = new RouteAdvert(Kind.ACK, List.of());

  /** Why an advert is sent. */
  public enum Kind {
    /** The routes have changed. */
    UPDATE,
    /** The sender has no advert of the receiver, which must therefore send its own again. */
    FIRST,
    /** The connection is new. The receiver ignores the advert if it has one from the sender. */
    GREETING,
    /** See {@link RouteAdvert#ACK}. */
    ACK
  }

  /** Returns the wire format. */
  public Bytes encode() {
    var message =
        BorderAdvert.newBuilder()
            .setKind(
                switch (kind) {
                  case UPDATE, ACK -> 0;
                  case FIRST -> 1;
                  case GREETING -> 2;
                });
    for (Route route : routes) {
      var encoded = BorderRoute.newBuilder().addAllHops(Hop.encode(route.hops()));
      route.local().forEach(at -> encoded.addLocalAddresses(ProtoBytes.toByteString(at.bytes())));
      route
          .external()
          .forEach(at -> encoded.addExternalAddresses(ProtoBytes.toByteString(at.bytes())));
      message.addRoutes(encoded);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes an advert. An unknown kind counts as an update. */
  public static RouteAdvert decode(Bytes bytes) throws MalformedException {
    BorderAdvert message = BorderLimits.BORDER_ADVERT.parse(bytes, BorderAdvert.parser());
    List<Route> routes = new ArrayList<>();
    for (BorderRoute route : message.getRoutesList()) {
      routes.add(
          new Route(
              Hop.decode(route.getHopsList(), 1),
              addresses(route.getLocalAddressesList()),
              addresses(route.getExternalAddressesList())));
    }
    Kind kind =
        switch (message.getKind()) {
          case 1 -> Kind.FIRST;
          case 2 -> Kind.GREETING;
          default -> Kind.UPDATE;
        };
    return new RouteAdvert(kind, List.copyOf(routes));
  }

  /**
   * Skips an address of a transport that this release does not know, and one that is not direct.
   */
  private static List<Multiaddr> addresses(List<ByteString> encoded) {
    List<Multiaddr> addresses = new ArrayList<>();
    for (ByteString bytes : encoded) {
      try {
        addresses.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(bytes)));
      } catch (MalformedException unknownTransport) {
        // The route is still usable at its other addresses.
      }
    }
    addresses.removeIf(
        at -> at.has(Protocol.P2P) || at.has(Protocol.P2P_CIRCUIT) || at.components().size() > 8);
    return addresses;
  }
}
