package io.kaiku.records.core;

import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The latest outcome of each server of an operation, and the explanation of a failure. */
final class Tally {
  private final Map<PeerId, ServerOutcome> outcomes = new LinkedHashMap<>();

  /** By how much the local clock is ahead of each server that is out of tolerance. */
  private final List<Long> skewsMs = new ArrayList<>();

  void set(PeerId server, ServerOutcome outcome) {
    outcomes.put(server, outcome);
  }

  void addSkew(long skewMs) {
    skewsMs.add(skewMs);
  }

  int count(ServerOutcome outcome) {
    return Collections.frequency(outcomes.values(), outcome);
  }

  /** Returns the number of servers that support the protocol, or may support it. */
  int servers() {
    return outcomes.size() - count(ServerOutcome.UNSUPPORTED);
  }

  /** Returns the servers with one outcome, closest first. */
  List<PeerId> serversWith(ServerOutcome outcome) {
    return outcomes.keySet().stream().filter(server -> outcomes.get(server) == outcome).toList();
  }

  /** Returns the servers that {@link #servers} counts. */
  List<PeerId> supportingServers() {
    return outcomes.keySet().stream()
        .filter(server -> outcomes.get(server) != ServerOutcome.UNSUPPORTED)
        .toList();
  }

  /** Describes the failures, the most frequent first. */
  String describe() {
    return failures()
        .map(outcome -> count(outcome) + " " + describe(outcome))
        .collect(
            Collectors.joining(", ", "of the closest DHT servers (" + outcomes.size() + "), ", ""));
  }

  private String describe(ServerOutcome outcome) {
    return switch (outcome) {
      case OK -> "succeeded";
      case SUPERSEDED -> "reported a newer entry";
      case INVALID -> "violated the protocol";
      case CLOCK_SKEW -> "disagreed about the time" + describeSkew();
      case FULL -> "had no room";
      case RATE_LIMITED -> "limited the rate";
      case NO_RESPONSE -> "did not respond";
      case UNSUPPORTED -> "did not support " + RecordCodec.PROTOCOL;
    };
  }

  private String describeSkew() {
    if (skewsMs.isEmpty()) {
      return "";
    }
    long medianMs = skewsMs.stream().sorted().toList().get(skewsMs.size() / 2);
    return " (the local clock is "
        + Math.round(Math.abs(medianMs) / 60_000.0)
        + (medianMs > 0 ? " min ahead)" : " min behind)");
  }

  /** Returns the remedy for the most frequent failure that has prevented success. */
  String remedy() {
    ServerOutcome cause =
        failures()
            .filter(outcome -> outcome != ServerOutcome.UNSUPPORTED)
            .findFirst()
            .orElse(ServerOutcome.UNSUPPORTED);
    return switch (cause) {
      case CLOCK_SKEW ->
          "synchronize the clocks to within 5 min, and restart a peer that was ahead";
      case FULL -> "raise kaiku.records.max-entries on the servers, or add servers";
      case RATE_LIMITED -> "write less often";
      case UNSUPPORTED -> "start the DHT servers with --records or Records.protocol()";
      default -> "check the servers and their logs";
    };
  }

  /** Returns the failures that have occurred, the most frequent first. */
  private Stream<ServerOutcome> failures() {
    return Stream.of(ServerOutcome.values())
        .filter(outcome -> outcome != ServerOutcome.OK && count(outcome) > 0)
        .sorted(Comparator.comparingInt(this::count).reversed());
  }
}
