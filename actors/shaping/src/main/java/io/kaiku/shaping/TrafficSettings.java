package io.kaiku.shaping;

import com.typesafe.config.Config;
import io.kaiku.node.traffic.ServiceClass;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The settings below {@code kaiku.traffic}, which {@code reference.conf} explains. Rates are in
 * bytes per second, and 0 means no limit.
 */
public record TrafficSettings(
    long rate,
    Map<ServiceClass, Share> classes,
    long admissionTimeoutMs,
    int maxConcurrentAdmissions,
    long accountingIntervalMs) {
  /** The limits of one class of service. */
  public record Share(long rate, int weight) {}

  /**
   * Parses the section {@code kaiku.traffic}.
   *
   * @throws IllegalArgumentException if a value is invalid
   */
  public static TrafficSettings parse(Config traffic) {
    Map<ServiceClass, Share> classes = new LinkedHashMap<>();
    for (ServiceClass each : ServiceClass.values()) {
      classes.put(
          each,
          new Share(traffic.getBytes(each + ".rate"), positiveInt(traffic, each + ".weight")));
    }
    return new TrafficSettings(
        traffic.getBytes("rate"),
        classes,
        positiveMs(traffic, "admission.timeout"),
        positiveInt(traffic, "admission.max-concurrent"),
        positiveMs(traffic, "accounting.interval"));
  }

  private static int positiveInt(Config traffic, String key) {
    return (int) positive(key, traffic.getInt(key));
  }

  private static long positiveMs(Config traffic, String key) {
    return positive(key, traffic.getDuration(key).toMillis());
  }

  private static long positive(String key, long value) {
    if (value < 1) {
      throw new IllegalArgumentException(
          "kaiku.traffic." + key + " must be positive, not " + value);
    }
    return value;
  }
}
