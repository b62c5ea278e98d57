package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which requests the admin server accepts: by their bearer token and by their Host header.
 *
 * @param adminToken grants access to every route
 * @param readToken grants access to the routes that only read
 * @param hosts further accepted host names; {@code *.suffix} matches subdomains, {@code *} any name
 * @param hasServiceTokens whether a client with an invalid token may be a service
 */
record AdminAccess(
    Mode mode,
    TokenFile adminToken,
    TokenFile readToken,
    List<String> hosts,
    boolean hasServiceTokens) {
  /** Suffixes that cannot be registered in the public DNS. */
  private static final List<String> PRIVATE_HOSTS =
      List.of("*.localhost", "*.internal", "*.svc", "*.cluster.local");

  /** The values of {@code --admin-auth}: which routes need a token besides the admin routes. */
  enum Mode {
    WRITES,
    API,
    ALL;

    static Mode parse(String text) {
      return Stream.of(values())
          .filter(mode -> mode.name().equalsIgnoreCase(text))
          .findFirst()
          .orElseThrow(
              () ->
                  new CommandException(
                      ExitCode.USAGE, "--admin-auth must be writes, api or all, not " + text));
    }
  }

  /** The HTTP status and the message with which a request is rejected. */
  record Rejection(int status, String message) {}

  AdminAccess(Mode mode, TokenFile adminToken, TokenFile readToken, List<String> hosts) {
    this(mode, adminToken, readToken, hosts, false);
  }

  /** Returns a policy under which reads need no token. */
  static AdminAccess openReads(TokenFile adminToken, String... hosts) {
    return new AdminAccess(Mode.WRITES, adminToken, new TokenFile(null), List.of(hosts));
  }

  /** Throws a usage error if the options cannot work together or a token file is unusable. */
  void validate() {
    adminToken.validate();
    readToken.validate();
    if (mode == Mode.WRITES && readToken.isConfigured()) {
      throw new CommandException(
          ExitCode.USAGE,
          "--admin-read-token-file has no effect while reads need no token; add --admin-auth api or"
              + " --admin-auth all");
    }
    for (var host : hosts) {
      if (!host.matches("\\*|(\\*\\.)?[\\w.-]+")) {
        throw new CommandException(
            ExitCode.USAGE,
            "--admin-allow-host takes a name such as kaiku.example.org or *.example.org, without"
                + " scheme or port, not "
                + host);
      }
    }
  }

  AdminAccess withMode(Mode other) {
    return new AdminAccess(other, adminToken, readToken, hosts, hasServiceTokens);
  }

  /** Returns a policy with the {@link HomeTokens}, if reads need a token and none is named. */
  AdminAccess withTokensIfNeeded() {
    return mode == Mode.WRITES || adminToken.isConfigured() || readToken.isConfigured()
        ? this
        : new AdminAccess(
            mode,
            HomeTokens.ADMIN.findOrCreate(),
            HomeTokens.READ.findOrCreate(),
            hosts,
            hasServiceTokens);
  }

  /**
   * Returns why a request is rejected that has come from another host without TLS. Only a user who
   * names a token file has chosen to send tokens that way.
   */
  Optional<Rejection> authorizeUnencrypted(HttpRoute.Scope scope, @Nullable String authorization) {
    return adminToken.isCreated() && !isOpen(scope)
        ? reject(
            403,
            "this node answers other hosts only over TLS (--admin-certificate), or with the token"
                + " of --admin-read-token-file or --admin-token-file")
        : authorize(scope, authorization);
  }

  /**
   * Returns whether a request may name this host. The check stops DNS rebinding, in which a web
   * site points its own name at this server and reads the responses through a visitor's browser.
   * Such a site has no token, so the check is not needed when every read requires one.
   *
   * @param boundHost the host of the listen address
   */
  boolean acceptsHost(String host, String boundHost) {
    if (mode == Mode.ALL || !host.contains(".") || host.contains(":") || host.matches("[0-9.]+")) {
      return true;
    }
    var name = canonical(host);
    return Stream.of(PRIVATE_HOSTS, hosts, List.of(boundHost))
        .flatMap(List::stream)
        .map(AdminAccess::canonical)
        .anyMatch(
            pattern ->
                pattern.startsWith("*")
                    ? name.endsWith(pattern.substring(1))
                    : name.equals(pattern));
  }

  private static String canonical(String host) {
    return host.toLowerCase(Locale.ROOT).replaceFirst("\\.$", "");
  }

  /** Returns why a request with this Authorization header is rejected, or empty if it is not. */
  Optional<Rejection> authorize(HttpRoute.Scope scope, @Nullable String authorization) {
    if (isOpen(scope) || adminToken.matches(authorization)) {
      return Optional.empty();
    }
    boolean mayRead = readToken.matches(authorization);
    if (scope != HttpRoute.Scope.ADMIN) {
      return mayRead
          ? Optional.empty()
          : reject(
              401,
              "this node requires a token for reading; send the header Authorization: Bearer"
                  + " TOKEN");
    }
    if (hasServiceTokens && !mayRead) {
      return reject(
          401,
          "missing or invalid token; send the header Authorization: Bearer TOKEN with your own"
              + " token. If it is right, the node's log says why its file cannot be used");
    }
    if (!adminToken.isConfigured()) {
      return reject(
          403, "no admin token is configured; start the node with --admin-token-file FILE");
    }
    return mayRead
        ? reject(403, "this token may only read; use the one in --admin-token-file")
        : reject(
            401,
            "missing or invalid token; send the header Authorization: Bearer TOKEN with the token"
                + " in --admin-token-file");
  }

  boolean isOpen(HttpRoute.Scope scope) {
    return switch (scope) {
      case PUBLIC -> true;
      case METRICS -> mode != Mode.ALL;
      case READ -> mode == Mode.WRITES;
      case ADMIN -> false;
    };
  }

  private static Optional<Rejection> reject(int status, String message) {
    return Optional.of(new Rejection(status, message));
  }
}
