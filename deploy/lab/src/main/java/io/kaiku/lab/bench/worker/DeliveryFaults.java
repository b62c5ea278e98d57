package io.kaiku.lab.bench.worker;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.JsonFields;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The numbers of events that subscribers did not receive once and in order. */
public record DeliveryFaults(long missed, long duplicated, long reordered) {
  public static final DeliveryFaults NONE = new DeliveryFaults(0, 0, 0);

  /** Reads the fields that {@link #addTo} writes. */
  public static DeliveryFaults from(JsonNode json) {
    return new DeliveryFaults(
        json.required("missed").asLong(),
        json.required("duplicated").asLong(),
        json.required("reordered").asLong());
  }

  public static DeliveryFaults sum(Stream<DeliveryFaults> all) {
    return all.reduce(NONE, DeliveryFaults::plus);
  }

  /** Returns the counts by their names in JSON. */
  public Map<String, Long> byName() {
    return new TreeMap<>(
        Map.of("missed", missed, "duplicated", duplicated, "reordered", reordered));
  }

  public JsonFields addTo(JsonFields json) {
    return json.put("missed", missed).put("duplicated", duplicated).put("reordered", reordered);
  }

  public DeliveryFaults plus(DeliveryFaults other) {
    return new DeliveryFaults(
        missed + other.missed, duplicated + other.duplicated, reordered + other.reordered);
  }

  public String describe() {
    return String.format(
        Locale.ROOT, "%,d missed, %,d duplicated, %,d reordered", missed, duplicated, reordered);
  }
}
