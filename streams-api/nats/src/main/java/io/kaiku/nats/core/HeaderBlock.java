package io.kaiku.nats.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.List;

/**
 * The headers of a NATS message. Names keep their case, and can repeat.
 *
 * @param status a code with an optional description, such as {@code 404 No Messages}, or empty
 */
public record HeaderBlock(String status, List<Field> fields) {
  public static final HeaderBlock NONE = new HeaderBlock("", List.of());

  private static final String VERSION = "NATS/1.0";
  private static final int MAX_BYTES = 64 << 10;

  /** One line of the block. */
  public record Field(String name, String value) {}

  /** Returns a block with only a status. */
  public static HeaderBlock ofStatus(String status) {
    return new HeaderBlock(status, List.of());
  }

  /** Parses a block, which may be empty. */
  public static HeaderBlock parse(Bytes encoded) throws MalformedException {
    if (encoded.isEmpty()) {
      return NONE;
    } else if (encoded.size() > MAX_BYTES) {
      throw new MalformedException("the headers exceed " + MAX_BYTES + " bytes");
    }
    List<String> lines = encoded.utf8().lines().toList();
    if (!lines.getFirst().startsWith(VERSION)) {
      throw new MalformedException("the headers do not begin with " + VERSION);
    }
    List<Field> fields = new ArrayList<>();
    for (String line : lines.subList(1, lines.size())) {
      int colon = line.indexOf(':');
      if (colon > 0 && isName(line.substring(0, colon).strip())) {
        fields.add(new Field(line.substring(0, colon).strip(), line.substring(colon + 1).strip()));
      } else if (!line.isBlank()) {
        throw new MalformedException("a header does not have the form 'Name: value'");
      }
    }
    return new HeaderBlock(lines.getFirst().substring(VERSION.length()).strip(), fields);
  }

  /** Returns whether a text is a name: printable ASCII without a colon. */
  public static boolean isName(String text) {
    return !text.isEmpty() && text.chars().allMatch(c -> c > ' ' && c < 127 && c != ':');
  }

  /** Returns the first value of a header, whatever the case of its name, or an empty string. */
  public String get(String name) {
    for (Field field : fields) {
      if (field.name.equalsIgnoreCase(name)) {
        return field.value;
      }
    }
    return "";
  }

  /** Returns a copy with one more header. */
  public HeaderBlock with(String name, Object value) {
    List<Field> all = new ArrayList<>(fields);
    all.add(new Field(name, value.toString()));
    return new HeaderBlock(status, all);
  }

  /** Returns the encoding, which is empty for {@link #NONE}. Line ends in values become spaces. */
  public Bytes encode() {
    if (status.isEmpty() && fields.isEmpty()) {
      return Bytes.EMPTY;
    }
    var text = new StringBuilder(VERSION);
    text.append(status.isEmpty() ? "" : " " + oneLine(status)).append("\r\n");
    fields.forEach(
        field -> text.append(field.name).append(": ").append(oneLine(field.value)).append("\r\n"));
    return Bytes.utf8(text.append("\r\n").toString());
  }

  private static String oneLine(String text) {
    return text.replace('\r', ' ').replace('\n', ' ');
  }
}
