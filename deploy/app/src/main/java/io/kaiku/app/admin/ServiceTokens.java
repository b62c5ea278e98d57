package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.streams.Peer;
import io.kaiku.trust.PeerTrust;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.eclipse.jetty.server.Request;
import org.jspecify.annotations.Nullable;

/**
 * The bearer tokens that stand for services. A call with one needs the service's right, and this
 * node needs the right to act for the service. Thread-safe.
 */
final class ServiceTokens {
  /** No token stands for a service. */
  static final ServiceTokens NONE = new ServiceTokens(List.of(), "", () -> Authorizer.LISTS_ONLY);

  static final String OPTION = "--admin-service-token";

  private final List<Token> tokens;
  private final String ownService;
  private final Supplier<Authorizer> authorizer;

  /** The GET requests that are running, which may be streams of events. */
  private final Map<Request, Supplier<Optional<Denial>>> streams = new ConcurrentHashMap<>();

  /** A service may have several tokens, so that one can be replaced without a pause. */
  record Token(String service, TokenFile file) {}

  private ServiceTokens(List<Token> tokens, String ownService, Supplier<Authorizer> authorizer) {
    this.tokens = tokens;
    this.ownService = ownService;
    this.authorizer = authorizer;
  }

  /**
   * Parses the values of an option, and checks their files.
   *
   * @param others the node's own tokens, which no service may share. The server must use these same
   *     instances
   */
  static List<Token> parse(String option, List<String> values, TokenFile... others) {
    List<Token> tokens = new ArrayList<>();
    for (String value : values) {
      String[] parts = value.split("=", 2);
      if (parts.length < 2 || !ServiceNames.isValid(parts[0]) || parts[1].isEmpty()) {
        throw usage(option + " takes SERVICE=FILE, such as billing=billing.token");
      }
      var file = new TokenFile(Path.of(parts[1]), option);
      List.of(others).forEach(file::mustDifferFrom);
      tokens.stream()
          .filter(one -> !one.service.equals(parts[0]))
          .forEach(one -> file.mustDifferFrom(one.file));
      file.validate();
      tokens.add(new Token(parts[0], file));
    }
    return tokens;
  }

  /** Returns the tokens of a running node. */
  static ServiceTokens of(List<Token> tokens, Peer peer) {
    if (tokens.isEmpty()) {
      return NONE;
    }
    PeerTrust trust = trustOf(peer);
    var result = new ServiceTokens(tokens, trust.certificate().service(), trust::authorizer);
    var unused = trust.onChange(result::closeDeniedStreams);
    return result;
  }

  static PeerTrust trustOf(Peer peer) {
    return peer.runtime()
        .trust()
        .orElseThrow(() -> usage(OPTION + " needs a policy; add --service-certificates"))
        .trust();
  }

  private static CommandException usage(String message) {
    return new CommandException(ExitCode.USAGE, message);
  }

  /** Returns the service for which an {@code Authorization} header stands. */
  Optional<String> serviceOf(@Nullable String authorization) {
    return tokens.stream()
        .filter(token -> token.file.matches(authorization))
        .map(Token::service)
        .findFirst();
  }

  /** Returns why a service's call is rejected, or empty if it is not. */
  Optional<AdminAccess.Rejection> authorize(HttpRoute route, HttpCall call) {
    var permissions = route.permissions();
    if (permissions == null) {
      return Optional.of(
          new AdminAccess.Rejection(
              403, "the token of " + call.service() + " does not cover this route"));
    }
    List<Permission> needed = permissions.apply(call);
    Supplier<Optional<Denial>> check = () -> denialOf(call.service(), needed);
    if (route.isGet()) { // This precedes the check, so that no change of the policy is missed.
      streams.put(call.request(), check);
      Request.addCompletionListener(call.request(), failure -> streams.remove(call.request()));
    }
    return check
        .get()
        .map(denial -> new AdminAccess.Rejection(denial.isTemporary() ? 503 : 403, denial.text()));
  }

  private Optional<Denial> denialOf(String service, List<Permission> needed) {
    Authorizer current = authorizer.get();
    return needed.stream()
        .map(wanted -> current.checkActing(ownService, service, wanted))
        .filter(Objects::nonNull)
        .findFirst();
  }

  private void closeDeniedStreams() {
    streams.forEach(
        (request, check) -> {
          if (check.get().isPresent()) {
            request.getConnectionMetaData().getConnection().getEndPoint().close();
          }
        });
  }
}
