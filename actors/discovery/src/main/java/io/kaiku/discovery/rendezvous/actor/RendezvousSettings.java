package io.kaiku.discovery.rendezvous.actor;

import com.typesafe.config.Config;
import io.kaiku.discovery.rendezvous.core.Rendezvous;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.carrier.Requests;
import java.util.ArrayList;
import java.util.List;

/**
 * How strangers meet; every value is explained in {@code reference.conf} under {@code
 * kaiku.rendezvous}.
 *
 * @param points where we are listed and look for others; each ends in {@code /p2p/…}
 * @param namespace where we are listed; empty: that of our network
 * @param serves whether we are such a point
 * @param bounds of what we keep as one
 * @param requests how questions are bounded
 */
public record RendezvousSettings(
    List<Multiaddr> points,
    String namespace,
    boolean serves,
    Rendezvous.Bounds bounds,
    Requests.Bounds requests) {

  /** Checks the values. */
  public RendezvousSettings {
    points = List.copyOf(points);
    for (Multiaddr point : points) {
      if (point.peerId().isEmpty()) {
        throw new IllegalArgumentException(
            "kaiku.rendezvous.points must end in /p2p/ and a PeerId, not as " + point);
      }
    }
    if (Bytes.utf8(namespace).size() > RendezvousRpc.MAX_NAMESPACE) {
      throw new IllegalArgumentException(
          "kaiku.rendezvous.namespace may have " + RendezvousRpc.MAX_NAMESPACE + " bytes");
    }
    if (bounds.perPeer() < 1 || bounds.total() < bounds.perPeer() || bounds.ttlSeconds() < 60) {
      throw new IllegalArgumentException(
          "kaiku.rendezvous.serve needs 1 <= registrations-per-peer <= registrations,"
              + " and max-ttl of a minute or more");
    }
  }

  /**
   * Reads the settings below {@code kaiku.rendezvous}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static RendezvousSettings parse(Config rendezvous) {
    List<Multiaddr> points = new ArrayList<>();
    for (String text : rendezvous.getStringList("points")) {
      try {
        points.add(Multiaddr.parse(text));
      } catch (MalformedException e) {
        throw new IllegalArgumentException("kaiku.rendezvous.points: " + e.getMessage(), e);
      }
    }
    Config serve = rendezvous.getConfig("serve");
    return new RendezvousSettings(
        points,
        rendezvous.getString("namespace"),
        serve.getBoolean("mode"),
        new Rendezvous.Bounds(
            serve.getInt("registrations-per-peer"),
            serve.getInt("registrations"),
            serve.getBytes("max-bytes"),
            serve.getDuration("max-ttl").toSeconds()),
        Requests.Bounds.parse(rendezvous, "kaiku.rendezvous"));
  }

  /** Whether there is anything to do. */
  public boolean isEnabled() {
    return serves || !points.isEmpty();
  }
}
