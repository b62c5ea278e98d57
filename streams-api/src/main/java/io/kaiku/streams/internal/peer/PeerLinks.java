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
import java.io.FilterOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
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

  /**
   * A line is quiet if it sends less than a quarter of what it could in the time that this many
   * bytes take.
   */
  private static final int WINDOW_BYTES = 3_000;

  private static final long MIN_WINDOW_NANOS = TimeUnit.MILLISECONDS.toNanos(300);
  private static final long MAX_DRAIN_NANOS = TimeUnit.MINUTES.toNanos(10);

  private final LongAdder sent = new LongAdder();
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
            .map(text -> counting(parse(NEIGHBOUR, text, links)));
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

  private Line counting(Line line) {
    return new Line(
        line.name(),
        line.bitsPerSecond(),
        () -> {
          ByteLink.Streams streams =
              Objects.requireNonNull(line.link().open(), "the link has returned no streams");
          return new ByteLink.Streams(
              streams.in(),
              new FilterOutputStream(streams.out()) {
                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                  out.write(bytes, offset, length);
                  sent.add(length);
                }
              });
        });
  }

  /**
   * Waits until a device has sent what it has queued, which can take its line much longer than a
   * shutdown otherwise may.
   */
  CompletionStage<Void> drain(PeerHandle device) {
    return neighbour
        .map(line -> drain(device, line, System.nanoTime() + MAX_DRAIN_NANOS))
        .orElseGet(() -> CompletableFuture.completedStage(null));
  }

  /**
   * The ping of a circuit follows its data, so it also outlasts a pause after lost packets. It
   * fails if the line is dead.
   */
  private CompletionStage<Void> drain(PeerHandle device, Line line, long endNanos) {
    long before = sent.sum();
    long windowNanos = Math.max(MIN_WINDOW_NANOS, line.nanosFor(WINDOW_BYTES));
    Stream<CompletableFuture<?>> pings =
        device.swarm().peers().stream()
            .flatMap(peer -> peer.connections().stream())
            .map(connection -> connection.ping().toCompletableFuture());
    CompletableFuture<?> window =
        new CompletableFuture<Void>().completeOnTimeout(null, windowNanos, TimeUnit.NANOSECONDS);
    return CompletableFuture.allOf(
            Stream.concat(pings, Stream.of(window)).toArray(CompletableFuture<?>[]::new))
        .orTimeout(endNanos - System.nanoTime(), TimeUnit.NANOSECONDS)
        .handle(
            (done, failure) ->
                line.nanosFor(Math.toIntExact(sent.sum() - before)) >= windowNanos / 4
                    && endNanos - System.nanoTime() > 0)
        .thenCompose(
            isBusy ->
                isBusy ? drain(device, line, endNanos) : CompletableFuture.completedStage(null));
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
