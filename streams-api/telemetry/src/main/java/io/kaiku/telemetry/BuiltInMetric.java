package io.kaiku.telemetry;

import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.streams.Peer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** The metrics that a peer can measure by itself. None of them sends a packet. */
enum BuiltInMetric {
  NAT_TYPE("nat-type", List.of("no NAT", "cone", "sequential", "symmetric")),
  HOLE_PUNCH("hole-punch", List.of("direct", "failed", "hopeless", "throttled")),
  ROUND_TRIP("round-trip-ms", new NumericBuckets(1, 5, 10, 25, 50, 100, 200, 400, 800).labels());

  private final String metric;

  @SuppressWarnings("ImmutableEnumChecker") // the constructor makes an unmodifiable copy
  private final List<String> labels;

  BuiltInMetric(String metric, List<String> labels) {
    this.metric = metric;
    this.labels = List.copyOf(labels);
  }

  static Optional<BuiltInMetric> named(String metric) {
    return Arrays.stream(values()).filter(one -> one.metric.equals(metric)).findAny();
  }

  static String names() {
    return String.join(", ", Arrays.stream(values()).map(one -> one.metric).toList());
  }

  /** Returns the default buckets. */
  List<String> labels() {
    return labels;
  }

  /** Returns whether every measurement has a bucket among these. */
  boolean fits(List<String> buckets) {
    return this == ROUND_TRIP
        ? NumericBuckets.parse(buckets).isPresent()
        : buckets.containsAll(labels);
  }

  /** Returns the measurement of a peer for buckets that {@link #fits} accepts. */
  Supplier<Optional<String>> on(Peer peer, List<String> buckets) {
    return switch (this) {
      case NAT_TYPE -> () -> natType(peer.reach().ports());
      case HOLE_PUNCH -> holePunch(peer.reach()::punches);
      case ROUND_TRIP -> {
        NumericBuckets numeric = NumericBuckets.parse(buckets).orElseThrow();
        yield () -> roundTripMs(peer.runtime().handle()).flatMap(numeric::labelOf);
      }
    };
  }

  /** Classifies one port. It prefers IPv4, where the NATs are, and there QUIC. */
  static Optional<String> natType(List<Port> ports) {
    return ports.stream()
        .min(Comparator.comparing(Port::kind))
        .map(
            port ->
                switch (port.nat().mapping()) {
                  case UNKNOWN -> null;
                  case NONE -> "no NAT";
                  case ENDPOINT_INDEPENDENT -> "cone";
                  case SEQUENTIAL -> "sequential";
                  case ENDPOINT_DEPENDENT -> "symmetric";
                });
  }

  /** Measures the newest attempt, unless the previous report was about the same one. */
  static Supplier<Optional<String>> holePunch(Supplier<List<Upgrades.Attempt>> newestFirst) {
    var reported = new AtomicReference<Upgrades.Attempt>();
    return () ->
        newestFirst.get().stream()
            .findFirst()
            .filter(attempt -> !attempt.equals(reported.getAndSet(attempt)))
            .map(
                attempt ->
                    switch (attempt.outcome()) {
                      case DIRECT -> "direct";
                      case FAILED -> "failed";
                      case HOPELESS -> "hopeless";
                      case THROTTLED -> "throttled";
                    });
  }

  /** Returns the round-trip time of a random direct connection that has measured one. */
  private static Optional<Double> roundTripMs(PeerHandle peer) {
    List<Double> times =
        peer.swarm().peers().stream()
            .flatMap(remote -> remote.connections().stream().limit(1))
            .filter(connection -> !connection.relayed())
            .map(Connection::stats)
            .filter(stats -> stats.rttNanos() >= 0)
            .map(stats -> (double) stats.rttNanos() / 1e6)
            .toList();
    return times.isEmpty()
        ? Optional.empty()
        : Optional.of(times.get(peer.tools().random().nextInt(times.size())));
  }
}
