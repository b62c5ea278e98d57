package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;

/** The address of an admin server, written {@code [HOST:]PORT}. The default host is loopback. */
record AdminAddress(String host, int port) {
  static final String LOOPBACK = "127.0.0.1";

  static AdminAddress parse(String text) {
    int colon = text.lastIndexOf(':');
    var host = colon < 0 ? LOOPBACK : text.substring(0, colon).replaceAll("^\\[|]$", "");
    var port = text.substring(colon + 1);
    if (host.isEmpty() || !isPort(port)) {
      throw new CommandException(
          ExitCode.USAGE,
          "\"" + text + "\" is not a valid [HOST:]PORT, such as 9100; correct --admin");
    }
    return new AdminAddress(host, Integer.parseInt(port));
  }

  static boolean isPort(String text) {
    return text.matches("\\d{1,5}") && Integer.parseInt(text) <= 0xffff;
  }

  /** Returns an address that a client can connect to: a wildcard host becomes loopback. */
  AdminAddress forClient() {
    return switch (host) {
      case "0.0.0.0" -> new AdminAddress(LOOPBACK, port);
      case "::" -> new AdminAddress("::1", port);
      default -> this;
    };
  }

  /** Returns the URL of a path on this server. */
  String url(boolean isSecure, String path) {
    return (isSecure ? "https://" : "http://")
        + (host.contains(":") ? "[" + host + "]" : host)
        + ":"
        + port
        + path;
  }

  boolean isLoopback() {
    return host.matches("(?i)localhost|127\\.[\\d.]+|::1");
  }
}
