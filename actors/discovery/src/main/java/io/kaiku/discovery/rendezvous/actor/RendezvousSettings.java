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
 * The settings under {@code kaiku.rendezvous}, which {@code reference.conf} documents.
 *
 * @param points the addresses of the rendezvous points, each ending in {@code /p2p/…}
 * @param namespace the namespace to register in; if empty, the network name is used
 * @param isServer whether the local peer is a rendezvous point
 * @param bounds the limits on the registrations that it stores as a point
 * @param requests the timeout and concurrency limits of requests
 */
public record RendezvousSettings(
    List<Multiaddr> points,
    String namespace,
    boolean isServer,
    Rendezvous.Bounds bounds,
    Requests.Bounds requests) {

  public RendezvousSettings {
    points = List.copyOf(points);
    for (Multiaddr point : points) {
      if (point.peerId().isEmpty()) {
        throw new IllegalArgumentException(
            "kaiku.rendezvous.points must end in /p2p/ and a peer ID, but one is " + point);
      }
    }
    if (Bytes.utf8(namespace).size() > RendezvousRpc.MAX_NAMESPACE) {
      throw new IllegalArgumentException(
          "kaiku.rendezvous.namespace may have at most " + RendezvousRpc.MAX_NAMESPACE + " bytes");
    }
    if (bounds.perPeer() < 1 || bounds.total() < bounds.perPeer() || bounds.ttlSeconds() < 60) {
      throw new IllegalArgumentException(
          "kaiku.rendezvous.serve needs 1 <= max-registrations-per-peer <= max-registrations,"
              + " and max-ttl of a minute or more");
    }
  }

  /**
   * Parses the {@code kaiku.rendezvous} section.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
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
        serve.getBoolean("enabled"),
        new Rendezvous.Bounds(
            serve.getInt("max-registrations-per-peer"),
            serve.getInt("max-registrations"),
            serve.getBytes("max-bytes"),
            serve.getDuration("max-ttl").toSeconds()),
        Requests.Bounds.parse(rendezvous, "kaiku.rendezvous"));
  }

  /** Returns whether the local peer is a rendezvous client or server. */
  public boolean isEnabled() {
    return isServer || !points.isEmpty();
  }

  /**
   * Returns the state machine's configuration for a peer with this network name, which may be
   * empty.
   */
  Rendezvous.Config config(String network) {
    String defaultNamespace = network.isEmpty() ? "kaiku" : network;
    return new Rendezvous.Config(
        namespace.isEmpty() ? defaultNamespace : namespace,
        points.stream().flatMap(point -> point.peerId().stream()).distinct().toList(),
        bounds);
  }
}
