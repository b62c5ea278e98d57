package io.kaiku.streams.internal.spi;

import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The headers that decide whether an event is dropped as a repeat of another one. */
public final class RepeatHeaders {
  /** Lists the Kafka bridges that an event has crossed. */
  public static final String VIA = "kaiku-via";

  /**
   * Names the NATS gateway that has given an event to its own clients, and then the queue groups
   * that it has served in this way. Spaces separate the names.
   */
  public static final String GATEWAY = "kaiku-gateway";

  private static final Set<String> ALL =
      Set.of(
          DeviceEvents.ID_HEADER,
          DeviceEvents.REPUBLISHED_HEADER,
          VIA,
          GATEWAY,
          TableRules.CONDITION_HEADER,
          Fence.HEADER);

  private RepeatHeaders() {}

  /** Returns whether the gateway that has published an event has already given it to a group. */
  public static boolean isServed(Map<String, String> headers, String group) {
    String value = headers.getOrDefault(GATEWAY, "");
    return value.contains(" ") && Stream.of(value.split(" ")).skip(1).anyMatch(group::equals);
  }

  /** Returns whether a header is one of them. */
  public static boolean contains(String name) {
    return ALL.contains(name.toLowerCase(Locale.ROOT));
  }
}
