package io.kaiku.app.admin;

import io.kaiku.app.admin.HttpRoute.Body;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;

/** Checks the headers that state how the body of a request is encoded. No route decodes a body. */
final class BodyEncoding {
  private static final Pattern OTHER_CHARSET =
      Pattern.compile(";\\s*charset\\s*=(?!\\s*\"?(utf-?8|us-ascii))");

  private BodyEncoding() {}

  /**
   * Rejects a body that would be misread, and adds the headers without an effect to a set.
   *
   * @param eventHeaders the headers that are sent with a payload, each as {@code NAME=VALUE}
   */
  static void check(Body body, HttpCall call, List<String> eventHeaders, Set<String> ignored) {
    HttpFields headers = call.request().getHeaders();
    for (HttpHeader header : List.of(HttpHeader.CONTENT_ENCODING, HttpHeader.TRANSFER_ENCODING)) {
      List<String> codings =
          headers.getCSV(header, false).stream()
              .filter(name -> !name.matches("(?i)|identity|chunked"))
              .toList();
      String coding = String.join(",", codings);
      if (codings.isEmpty()
          || eventHeaders.stream().anyMatch(("content-encoding=" + coding)::equalsIgnoreCase)) {
        continue;
      }
      if (body != Body.IGNORED) {
        call.response().getHeaders().put(HttpHeader.ACCEPT_ENCODING, "identity");
        throw new HttpCall.Rejected(
            415,
            "the "
                + header
                + " "
                + coding
                + " is not supported; send the body uncompressed"
                + (body == Body.PAYLOAD
                    ? ", or if the receivers of an event or a request decode it, add the parameter"
                        + " header=content-encoding="
                        + coding
                    : ""));
      }
      ignored.add(header.lowerCaseName());
    }
    for (String given : headers.getValuesList(HttpHeader.CONTENT_TYPE)) {
      String type = given.toLowerCase(Locale.ROOT);
      boolean isMultipart = type.startsWith("multipart/");
      if (isMultipart && body == Body.PARAMETERS) {
        throw new HttpCall.Rejected(
            415,
            "a multipart Content-Type is not supported; send the parameters in the query, or as a"
                + " URL-encoded form or a JSON object");
      } else if (isMultipart || OTHER_CHARSET.matcher(type).find()) {
        ignored.add(HttpHeader.CONTENT_TYPE.lowerCaseName());
      }
    }
  }
}
