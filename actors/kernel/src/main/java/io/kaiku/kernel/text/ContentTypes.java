package io.kaiku.kernel.text;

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

  /**
   * The content type of Kryo, which a hash of the registered classes completes. It can have no
   * further parameter, because readers compare the whole text.
   */
  public static final String KRYO = "application/x-kryo; classes=";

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
