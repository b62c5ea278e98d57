package io.kaiku.nats.server;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.RepeatHeaders;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The key and the headers of an event or a call, which it converts from and to NATS headers.
 *
 * <p>Kaiku's header names are in lower case and have one value each. If the conversion would lose
 * information, the header {@value #LAYOUT} has a line for each NATS header. The line is the
 * original name if a Kaiku header holds the value, and otherwise {@code name:value}. Lines with a
 * reserved name are notes for the receiving gateways, which no release shows to its clients.
 */
record HeaderMapping(String key, Map<String, String> headers) {
  static final HeaderMapping NONE = new HeaderMapping("", Map.of());

  /** Marks an event that its gateway has already delivered to its own clients. */
  static final String GATEWAY = RepeatHeaders.GATEWAY;

  /** The note that names a publisher which must not receive its own message. */
  static final String NO_ECHO = "Kaiku-No-Echo";

  /** The note with the sealed reply subject of a message that a stream stores. */
  static final String REPLY = "Kaiku-Reply";

  /** The note with the status that a client has put before the headers. */
  static final String STATUS = "Kaiku-Status";

  private static final String LAYOUT = "kaiku-nats-headers";
  private static final String KEY = "Kaiku-Key";
  static final String SERVICE = "Kaiku-Service";
  private static final String MISSED = "Kaiku-Missed";
  private static final String MESSAGE_ID = "Nats-Msg-Id";

  /** The event headers that are not copied to clients. The gateway sets some of them itself. */
  private static final Set<String> HIDDEN =
      Stream.of(GATEWAY, LAYOUT, KEY, SERVICE, MISSED, Authorizer.ACTING_FOR_HEADER)
          .map(HeaderMapping::lower)
          .collect(Collectors.toUnmodifiableSet());

  private static final Pattern BUS_NAME = Pattern.compile("[-!#$%&'*+.^_`|~0-9a-z]{1,128}");

  /** Converts the headers of a client, and drops those that only Kaiku may set. */
  static HeaderMapping of(HeaderBlock block) {
    if (block.fields().isEmpty()) {
      return NONE;
    }
    Map<String, String> headers = new LinkedHashMap<>();
    List<String> layout = new ArrayList<>();
    boolean isLossless = true;
    for (HeaderBlock.Field field : block.fields()) {
      String name = lower(field.name());
      if (name.equalsIgnoreCase(MESSAGE_ID) || name.equals(TopicSpec.ID_HEADER)) {
        headers.putIfAbsent(TopicSpec.ID_HEADER, field.value());
      } else if (!isReserved(name)) {
        boolean fits =
            BUS_NAME.matcher(name).matches() && headers.putIfAbsent(name, field.value()) == null;
        layout.add(fits ? field.name() : field.name() + ":" + field.value());
        isLossless &= fits && name.equals(field.name());
      }
    }
    if (!isLossless) {
      headers.put(LAYOUT, String.join("\n", layout));
    }
    return new HeaderMapping(block.get(KEY), headers);
  }

  static HeaderMapping of(Message<?> event) {
    return new HeaderMapping(event.key(), event.headers());
  }

  HeaderMapping withNote(String name, String value) {
    Map<String, String> all = new LinkedHashMap<>(headers);
    all.merge(LAYOUT, name + ":" + value, (lines, note) -> lines + "\n" + note);
    return new HeaderMapping(key, all);
  }

  /** Returns the value of a note, or an empty string. */
  String note(String name) {
    String layout = headers.getOrDefault(LAYOUT, "");
    return !layout.contains(name)
        ? ""
        : layout
            .lines()
            .filter(line -> line.startsWith(name + ":"))
            .map(line -> line.substring(name.length() + 1))
            .findFirst()
            .orElse("");
  }

  /**
   * Returns the headers for a client.
   *
   * @param service the verified service of the sender, or empty
   */
  HeaderBlock toBlock(String service) {
    List<HeaderBlock.Field> fields = new ArrayList<>();
    Map<String, String> rest = new LinkedHashMap<>(headers);
    rest.keySet().removeAll(HIDDEN);
    for (String line : headers.getOrDefault(LAYOUT, "").lines().toList()) {
      int colon = line.indexOf(':');
      String name = colon < 0 ? line : line.substring(0, colon);
      if (!isReserved(lower(name))) {
        add(fields, name, colon < 0 ? rest.remove(lower(name)) : line.substring(colon + 1));
      }
    }
    add(fields, MESSAGE_ID, rest.remove(TopicSpec.ID_HEADER));
    rest.forEach((name, value) -> add(fields, name, value));
    add(fields, KEY, key.isEmpty() ? null : key);
    add(fields, SERVICE, service.isEmpty() ? null : service);
    return new HeaderBlock("", fields);
  }

  /** Adds the number of events that the receiver has missed before this one, if there are any. */
  static HeaderBlock withMissed(HeaderBlock block, long missed) {
    return missed == 0 ? block : block.with(MISSED, missed);
  }

  private static void add(List<HeaderBlock.Field> fields, String name, @Nullable String value) {
    if (value != null && HeaderBlock.isName(name)) {
      fields.add(new HeaderBlock.Field(name, value));
    }
  }

  private static boolean isReserved(String lowerName) {
    return lowerName.startsWith("kaiku-");
  }

  private static String lower(String name) {
    return name.toLowerCase(Locale.ROOT);
  }
}
