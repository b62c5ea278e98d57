package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.kernel.net.Line;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.TransportFactory;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.ProxySettings;
import io.kaiku.swarm.dial.DialPolicy;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The lines of {@code kaiku.link}. A <em>device</em> has only the line to its <em>neighbour</em>,
 * which relays its connections to all other peers. Thread-safe.
 */
public final class PeerLinks {

  private static final String NEIGHBOUR = "kaiku.link.neighbour";
  private static final String DEVICES = "kaiku.link.devices";
  private static final Pattern LINE = Pattern.compile("(?<name>\\S.*):(?<rate>[0-9]{1,9})");
  private static final int MIN_BITS_PER_SECOND = 9_600;

  private final LineDrain drain = new LineDrain();
  private final Optional<Line> neighbour;
  private final List<Line> devices;

  /** The circuit address through the neighbour, once that is known. */
  private volatile List<Multiaddr> circuit = List.of();

  /**
   * Reads the settings.
   *
   * @param links the lines of the application by name
   * @throws KaikuException.Misconfigured if a line is malformed, missing or unused
   */
  public PeerLinks(Config all, Map<String, ByteLink> links) {
    neighbour =
        Optional.of(all.getString(NEIGHBOUR))
            .filter(text -> !text.isEmpty())
            .map(text -> drain.counting(parse(NEIGHBOUR, text, links)));
    devices = all.getStringList(DEVICES).stream().map(text -> parse(DEVICES, text, links)).toList();
    List<String> names =
        Stream.concat(neighbour.stream(), devices.stream()).map(Line::name).toList();
    if (Set.copyOf(names).size() < names.size()) {
      throw new KaikuException.Misconfigured(
          DEVICES, "a line is listed twice", "list each line once");
    } else if (!names.containsAll(links.keySet())) {
      throw new KaikuException.Misconfigured(
          "link",
          "not all of the links " + links.keySet() + " are used",
          "pass each name to neighbour or devices");
    } else if (neighbour.isPresent() && !devices.isEmpty()) {
      throw new KaikuException.Misconfigured(
          DEVICES, "a device cannot be the neighbour of another", "connect both to a peer with IP");
    } else if (!names.isEmpty() && ProxySettings.proxy(all).isPresent()) {
      throw new KaikuException.Misconfigured(
          "kaiku.link", "a link cannot be used with a proxy", "remove one of the two");
    }
  }

  private static Line parse(String setting, String text, Map<String, ByteLink> links) {
    Matcher line = LINE.matcher(text.strip());
    int rate = line.matches() ? Integer.parseInt(line.group("rate")) : 0;
    if (rate < MIN_BITS_PER_SECOND) {
      throw new KaikuException.Misconfigured(
          setting,
          "\""
              + text
              + "\" is not a line with at least "
              + MIN_BITS_PER_SECOND
              + " bits per second",
          "write the device and its rate, such as /dev/ttyUSB0:115200");
    }
    String name = line.group("name");
    return new Line(
        name, rate, links.containsKey(name) ? links.get(name) : serialDevice(setting, name, rate));
  }

  private static ByteLink serialDevice(String setting, String name, int rate) {
    try {
      return NodeTransports.serialDevice(name, rate);
    } catch (NoClassDefFoundError e) {
      throw Causes.attach(
          new KaikuException.Misconfigured(
              setting,
              "a serial device needs jSerialComm",
              "add the dependency com.fazecast:jSerialComm"),
          e);
    } catch (IOException | LinkageError e) {
      throw Causes.attach(
          new KaikuException.Misconfigured(
              setting, Causes.describe(e), "check the name, and that the device is plugged in"),
          e);
    }
  }

  /** Returns whether the peer has only the line to a neighbour. */
  boolean hasNeighbour() {
    return neighbour.isPresent();
  }

  /** Completes when a device has sent what it has queued, and at once for any other peer. */
  CompletionStage<Void> drain(PeerHandle peer) {
    return neighbour
        .map(line -> drain.await(peer, line))
        .orElseGet(() -> CompletableFuture.completedStage(null));
  }

  /** Adds the lines of the devices to the listen addresses. */
  public PeerConfig listening(PeerConfig node) {
    if (neighbour.isPresent() && !node.listen().isEmpty()) {
      throw new KaikuException.Misconfigured(
          "kaiku.node.listen",
          "a device with " + NEIGHBOUR + " has no IP on which it could listen",
          "remove its listen addresses");
    }
    return devices.isEmpty()
        ? node
        : node.withListen(
            Stream.concat(node.listen().stream(), devices.stream().map(Line::address)).toList());
  }

  /** Replaces the seeds of a device, which it could not dial, by its neighbour. */
  public List<List<Multiaddr>> seeds(List<List<Multiaddr>> others) {
    return neighbour.map(line -> List.of(List.of(line.address()))).orElse(others);
  }

  /** Makes a device dial its neighbour on the line, and all other peers through its neighbour. */
  public DialPolicy dialPolicy(DialPolicy other) {
    return neighbour
        .<DialPolicy>map(
            line ->
                new DialPolicy() {
                  @Override
                  public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
                    List<Multiaddr> through = circuit;
                    return through.isEmpty() || through.equals(circuitThrough(peer))
                        ? List.of(line.address())
                        : through;
                  }
                })
        .orElse(other);
  }

  private static List<Multiaddr> circuitThrough(PeerId relay) {
    return List.of(Multiaddr.of("/p2p/" + relay + "/p2p-circuit"));
  }

  Optional<TransportFactory> transports(NodeTransports shared) {
    return neighbour.isEmpty() && devices.isEmpty()
        ? Optional.empty()
        : Optional.of(shared.withLinks(neighbour, devices));
  }

  /** Makes a device advertise the circuit through the peer that it finds on its line. */
  void onSeeds(PeerHandle device, Set<PeerId> identified) {
    if (neighbour.isPresent()
        && !identified.isEmpty()
        && !circuitThrough(identified.iterator().next()).equals(circuit)) {
      circuit = circuitThrough(identified.iterator().next());
      device.self().relayed(circuit);
    }
  }
}
