package io.kaiku.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a member, which it states as its client ID so that the status can name it.
 *
 * @param role the subtype that its handler takes, or an empty string for all events; null if the
 *     client does not state it
 */
record MemberName(PeerId peer, long id, @Nullable String role) {
  private static final Pattern FORM =
      Pattern.compile("kaiku-(\\w+)-(\\p{XDigit}{16})(?:-(\\p{XDigit}*))?");

  /**
   * Parses a client ID. A client other than Kaiku gets {@link KafkaPartition#AUTHOR} in place of a
   * peer ID.
   */
  static MemberName parse(String clientId) {
    Matcher parts = FORM.matcher(clientId);
    try {
      if (parts.matches()) {
        String role = parts.group(3);
        return new MemberName(
            PeerId.parse(parts.group(1)),
            HexFormat.fromHexDigitsToLong(parts.group(2)),
            role == null ? null : new String(HexFormat.of().parseHex(role), UTF_8));
      }
    } catch (MalformedException | IllegalArgumentException e) {
      // It only resembles the ID of a member.
    }
    return new MemberName(
        KafkaPartition.AUTHOR, Integer.toUnsignedLong(clientId.hashCode()) + 1, null);
  }

  String clientId() {
    return "kaiku-"
        + peer
        + "-"
        + HexFormat.of().toHexDigits(id)
        + (role == null ? "" : "-" + HexFormat.of().formatHex(role.getBytes(UTF_8)));
  }
}
