package io.kaiku.streams.internal;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/** Checks the headers of events and calls. */
public final class Headers {
  /** The characters of an HTTP field name (RFC 9110, "Tokens"). */
  private static final Pattern NAME = Pattern.compile("[-!#$%&'*+.^_`|~0-9A-Za-z]{1,128}");

  private Headers() {}

  /** Returns some headers with others added, whose names are converted to lower case. */
  public static Map<String, String> merge(Map<String, String> headers, Map<String, String> added) {
    Map<String, String> all = new LinkedHashMap<>(headers);
    added.forEach(
        (name, value) -> {
          if (!NAME.matcher(name).matches()) {
            throw new KaikuException.Misconfigured(
                "header",
                "\"" + name + "\" is not a valid header name",
                "use 1 to 128 letters, digits and hyphens");
          }
          all.put(name.toLowerCase(Locale.ROOT), Objects.requireNonNull(value, name));
        });
    if (all.size() > EventAttributes.MAX_HEADERS) {
      throw new KaikuException.Misconfigured(
          "header",
          "there are " + all.size() + " headers, but the limit is " + EventAttributes.MAX_HEADERS,
          "put further values into the payload");
    }
    long bytes =
        all.entrySet().stream()
            .mapToLong(header -> header.getKey().length() + Bytes.utf8(header.getValue()).size())
            .sum();
    if (bytes > EventAttributes.MAX_BYTES) {
      throw new KaikuException.Misconfigured(
          "header",
          "the headers have " + bytes + " bytes, but the limit is " + EventAttributes.MAX_BYTES,
          "put large values into the payload");
    }
    return Collections.unmodifiableMap(all);
  }
}
