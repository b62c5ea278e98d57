package io.kaiku.kernel.access;

import java.util.regex.Pattern;

/** The syntax of service names, which are DNS names in lower case or SPIFFE IDs. */
public final class ServiceNames {
  /** The longest name. It fits into the header of a batch beside the other fields. */
  public static final int MAX_BYTES = 150;

  /** The service of all peers whose ticket names none. */
  public static final String DEFAULT = "member";

  /** Describes valid names, for error messages. */
  public static final String SYNTAX =
      "a service name is a DNS name in lower case, such as billing, or a SPIFFE ID, and has at"
          + " most "
          + MAX_BYTES
          + " characters";

  private static final Pattern NAME =
      Pattern.compile("[a-z0-9_-]+(\\.[a-z0-9_-]+)*|spiffe://[a-z0-9._-]+(/[A-Za-z0-9._-]+)+");

  private static final Pattern WILDCARD = Pattern.compile("[a-z0-9._*-]+|[a-z*]*[:/*][\\w.:/*-]*");

  private static final Pattern LOOPBACK =
      Pattern.compile(
          "localhost[46]?(\\.local(domain[46]?)?)?|ip6-(localhost|loopback)"
              + "|host\\.(docker|containers|minikube)\\.internal|127(\\.\\d+){3}|0(\\.0){3}");

  private ServiceNames() {}

  /** Returns whether a name means the local host, so that many certificates have it. */
  public static boolean isShared(String name) {
    return LOOPBACK.matcher(name).matches();
  }

  /** Returns whether a text is a service name. */
  public static boolean isValid(String name) {
    return name.length() <= MAX_BYTES && NAME.matcher(name).matches();
  }

  static boolean isValidPattern(String text) {
    return text.contains("*")
        ? (text.length() <= MAX_BYTES && WILDCARD.matcher(text).matches())
        : isValid(text);
  }

  /** Returns the first label of a DNS name, or the last path segment of a SPIFFE ID. */
  static String shortForm(String name) {
    int slash = name.lastIndexOf('/');
    int dot = name.indexOf('.');
    return slash >= 0 ? name.substring(slash + 1) : dot >= 0 ? name.substring(0, dot) : name;
  }
}
