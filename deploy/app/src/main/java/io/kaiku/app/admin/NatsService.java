package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.nats.NatsGateway;
import io.kaiku.nats.NatsGatewayBuilder;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The {@code --nats} options, which start a {@link NatsGateway}. Its token files have the same
 * format as those of the admin server.
 */
public final class NatsService {
  private static final String TOKEN_FILE = "--nats-token-file";
  private static final String SERVICE_TOKEN = "--nats-service-token";

  @Option(
      names = "--nats",
      paramLabel = "[HOST:]PORT",
      description =
          "Serve NATS clients at this address. HOST defaults to 127.0.0.1; port 0 picks a free port"
              + " (default: disabled).")
  private @Nullable String address;

  @Option(
      names = "--nats-websocket",
      paramLabel = "[HOST:]PORT",
      description = "Serve NATS clients over WebSocket at this address (default: disabled).")
  private @Nullable String webSocket;

  @Option(
      names = "--nats-origin",
      paramLabel = "ORIGIN",
      arity = "1..*",
      description =
          "The pages that may open that WebSocket, such as https://shop.example.org (default: those"
              + " on loopback).")
  private List<String> origins = new ArrayList<>();

  @Option(
      names = "--nats-certificate",
      paramLabel = "FILE",
      description =
          "Require TLS from NATS clients, with this PEM certificate. With --service-certificates,"
              + " clients can then authenticate with theirs.")
  private @Nullable Path certificate;

  @Option(
      names = "--nats-certificate-key",
      paramLabel = "FILE",
      description = "Its PEM private key (default: read from the certificate file).")
  private @Nullable Path certificateKey;

  @Option(
      names = TOKEN_FILE,
      paramLabel = "FILE",
      description =
          "File with a token that gives NATS clients this node's own rights (default on loopback:"
              + " ~/.kaiku/nats.token).")
  private @Nullable Path tokenFile;

  @Option(
      names = SERVICE_TOKEN,
      paramLabel = "SERVICE=FILE",
      description =
          "File with a token that gives NATS clients the rights of this service. The policy must"
              + " let this node act for it. It can be repeated.")
  private List<String> serviceTokenFiles = new ArrayList<>();

  @Option(
      names = "--nats-anonymous",
      description = "Admit NATS clients without credentials, with this node's own rights.")
  private boolean allowsAnonymous;

  @Option(
      names = "--nats-requests",
      paramLabel = "SUBJECT",
      arity = "1..*",
      description =
          "The subjects on which NATS clients answer the requests of other peers and gateways, such"
              + " as prices or 'api.>'.")
  private List<String> requests = new ArrayList<>();

  @Option(
      names = "--nats-topic",
      paramLabel = "TOPIC",
      arity = "1..*",
      description =
          "The topics whose names have dots. Otherwise the first token of a NATS subject is its"
              + " topic.")
  private List<String> topics = new ArrayList<>();

  private final List<ServiceTokens.Token> tokens = new ArrayList<>();
  private TokenFile created = new TokenFile(null);
  private List<URI> urls = List.of();

  /** Validates the options. Call it before the peer starts. */
  public void prepare() {
    if (address == null && webSocket == null) {
      return;
    } else if (certificate == null && certificateKey != null) {
      throw usage("--nats-certificate-key needs --nats-certificate");
    }
    var own = new TokenFile(tokenFile, TOKEN_FILE);
    own.validate();
    tokens.addAll(ServiceTokens.parse(SERVICE_TOKEN, serviceTokenFiles, own));
    if (own.isConfigured()) {
      tokens.add(new ServiceTokens.Token("", own));
    }
  }

  /** Starts the gateway if the options enable it. It stops before the peer does. */
  public void start(CommandPeer live) {
    build(
        live,
        builder -> {
          NatsGateway gateway = builder.start();
          live.beforeStop(gateway::close);
          urls = gateway.urls();
        });
  }

  /** Throws what {@link #prepare} and {@link #start} would throw, without listening. */
  public void check(CommandPeer live) {
    prepare();
    if (needsOwnToken(live)) {
      tokens.add(new ServiceTokens.Token("", created)); // Only a start creates its file.
    }
    build(live, NatsGatewayBuilder::check);
  }

  private void build(CommandPeer live, Consumer<NatsGatewayBuilder> use) {
    if (address == null && webSocket == null) {
      return;
    } else if (!serviceTokenFiles.isEmpty() && live.peer().runtime().trust().isEmpty()) {
      throw usage(SERVICE_TOKEN + " needs a policy; add --service-certificates");
    }
    if (needsOwnToken(live)) {
      created = HomeTokens.NATS.findOrCreate();
      if (created.isConfigured()) {
        tokens.add(new ServiceTokens.Token("", created));
      }
    }
    try {
      use.accept(configure(NatsGateway.builder(EventBus.of(live.peer()))));
    } catch (KaikuException.Misconfigured e) {
      String remedy =
          e.setting().equals("tokens")
              ? "add " + TOKEN_FILE + " or " + SERVICE_TOKEN + ", or else --nats-anonymous"
              : e.remedy();
      String text = String.valueOf(e.getMessage());
      int end = text.lastIndexOf("; " + e.remedy());
      throw new CommandException(
          ExitCode.USAGE, end < 0 ? text : text.substring(0, end) + "; " + remedy, e);
    }
  }

  /** Beyond loopback, a token would cross the network unencrypted, so the user must name one. */
  private boolean needsOwnToken(CommandPeer live) {
    return tokens.isEmpty()
        && !allowsAnonymous
        && certificate == null
        && !live.peer().runtime().isOpen()
        && Stream.of(address, webSocket)
            .filter(Objects::nonNull)
            .allMatch(at -> AdminAddress.parse(at).isLoopback());
  }

  private NatsGatewayBuilder configure(NatsGatewayBuilder builder) {
    Optional.ofNullable(address).ifPresent(builder::listen);
    Optional.ofNullable(webSocket).ifPresent(builder::webSocket);
    if (certificate != null) {
      builder.tls(certificate, certificateKey == null ? certificate : certificateKey);
    }
    if (!tokens.isEmpty()) {
      builder.tokens(this::serviceOf);
    }
    if (allowsAnonymous) {
      builder.allowAnonymous();
    }
    return builder
        .origins(origins.toArray(String[]::new))
        .requests(requests.toArray(String[]::new))
        .topics(topics.toArray(String[]::new));
  }

  private Optional<String> serviceOf(String presented) {
    return tokens.stream()
        .filter(token -> token.file().matches("Bearer " + presented))
        .map(ServiceTokens.Token::service)
        .findFirst();
  }

  /** Prints the URL of each socket. */
  public void announce(Output output) {
    urls.forEach(
        url ->
            output.event(JsonFields.event("nats").put("url", url.toString()), () -> "nats " + url));
    created.announce("NATS clients", output);
  }

  private static CommandException usage(String message) {
    return new CommandException(ExitCode.USAGE, message);
  }
}
