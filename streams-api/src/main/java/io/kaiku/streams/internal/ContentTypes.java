package io.kaiku.streams.internal;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Compares the content types of codecs. */
public final class ContentTypes {
  /** The header that carries the content type of a payload. */
  public static final String HEADER = "content-type";

  /** The header that carries the content type that a caller expects in the response. */
  public static final String ACCEPT = "accept";

  /** The content type of a codec that passes bytes through. It is not sent. */
  public static final String BYTES = "application/octet-stream";

  /** The media type of protobuf. Its parameter {@code proto} names the message. */
  public static final String PROTOBUF = "application/protobuf";

  /** The media type of JSON. */
  public static final String JSON = "application/json";

  /** The media type of Kryo. Its parameters are hashes of the registered classes. */
  public static final String KRYO = "application/x-kryo";

  private static final Pattern KRYO_HASHES =
      Pattern.compile(KRYO + "(?:; fields=(\\w+))?; classes=(\\w+)");

  private static final Pattern PROTO = Pattern.compile(";\\s*proto=\"?([\\w.]+)");

  private ContentTypes() {}

  /** Returns why a codec cannot read what was written with a content type, or null if it may. */
  public static @Nullable String mismatch(@Nullable String written, String read) {
    if (written == null || written.equals(read)) {
      return null;
    }
    String from = mediaType(written);
    String to = mediaType(read);
    String fromMessage = protoMessage(written);
    String toMessage = protoMessage(read);
    boolean compatible =
        from.equals(BYTES)
            || to.equals(BYTES)
            || (isText(from) && isText(to) && (from.startsWith("text/") || to.startsWith("text/")))
            || (from.equals(to)
                && (fromMessage.isEmpty() || toMessage.isEmpty() || fromMessage.equals(toMessage)));
    String shown = written.substring(0, Math.min(written.length(), 200)).replaceAll("[^ -~]", "?");
    return compatible ? null : "it was written as " + shown + ", but is read as " + read;
  }

  /**
   * Returns the content type of a Kryo codec. Release 1.1 warns of any other text that begins with
   * {@code classes}, so that parameter is last.
   */
  public static String kryo(int classesHash, int fieldsHash) {
    return KRYO
        + "; fields="
        + Integer.toHexString(fieldsHash)
        + "; classes="
        + Integer.toHexString(classesHash);
  }

  /** Returns how two Kryo codecs differ, or null if they are not known to. */
  public static @Nullable String kryoMismatch(@Nullable String written, String read) {
    if (written == null || written.equals(read)) {
      return null;
    }
    Matcher from = KRYO_HASHES.matcher(written);
    Matcher to = KRYO_HASHES.matcher(read);
    if (!from.matches() || !to.matches()) {
      return null;
    }
    if (!from.group(2).equals(to.group(2))) {
      return "the sender has another list of Kryo classes";
    }
    return from.group(1) == null || to.group(1) == null
        ? null
        : "the sender's Kryo classes have other fields or enum constants";
  }

  private static boolean isText(String mediaType) {
    return mediaType.startsWith("text/") || mediaType.equals(JSON);
  }

  private static String mediaType(String contentType) {
    int end = contentType.indexOf(';');
    String type =
        (end < 0 ? contentType : contentType.substring(0, end)).strip().toLowerCase(Locale.ROOT);
    return type.endsWith("+json") ? JSON : type.equals("application/x-protobuf") ? PROTOBUF : type;
  }

  private static String protoMessage(String contentType) {
    Matcher parameter = PROTO.matcher(contentType);
    return parameter.find() ? parameter.group(1) : "";
  }
}
