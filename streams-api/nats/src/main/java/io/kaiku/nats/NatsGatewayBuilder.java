package io.kaiku.nats;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.nats.server.Gateway;
import io.kaiku.nats.server.GatewayConfig;
import io.kaiku.nats.transport.Sockets;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.trust.ReloadingTls;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * A builder for a {@link NatsGateway}. Not thread-safe. An invalid argument causes a {@link
 * KaikuException.Misconfigured}.
 */
public final class NatsGatewayBuilder {
  private static final Pattern ADDRESS = Pattern.compile("(?:\\[?([^\\s/]+?)]?:)?(\\d{1,5})");
  private static final Pattern ORIGIN = Pattern.compile("\\*|[a-z][a-z0-9+.-]*://[^\\s/*]+");

  /** The longest wait of the start for the services of the network. */
  private static final Duration DISCOVERY_TIMEOUT = Duration.ofSeconds(5);

  private final EventBus bus;
  private final List<String> services = new ArrayList<>();
  private final List<String> dottedTopics = new ArrayList<>();
  private final Set<String> origins = new HashSet<>();
  private @Nullable InetSocketAddress tcp;
  private @Nullable InetSocketAddress webSocket;
  private @Nullable ReloadingTls tls;
  private @Nullable Function<String, Optional<String>> tokens;
  private boolean allowsAnonymous;

  NatsGatewayBuilder(EventBus bus) {
    this.bus = bus;
  }

  /**
   * Serves TCP at an address.
   *
   * @param address {@code [HOST:]PORT}; the default host is 127.0.0.1, and port 0 picks a free one
   */
  public NatsGatewayBuilder listen(String address) {
    tcp = parse("listen", address);
    return this;
  }

  /** Serves WebSocket at an address, which is written as for {@link #listen}. */
  public NatsGatewayBuilder webSocket(String address) {
    webSocket = parse("webSocket", address);
    return this;
  }

  /**
   * Lets the pages of some origins open a WebSocket. By default, only pages on loopback may.
   *
   * @param allowed such as {@code https://shop.example.org}, or {@code *} for all
   */
  public NatsGatewayBuilder origins(String... allowed) {
    for (String given : allowed) {
      // A browser sends neither a final slash nor the default port.
      String origin =
          given
              .strip()
              .toLowerCase(Locale.ROOT)
              .replaceFirst("/$", "")
              .replaceFirst("^(http://.*):80$|^(https://.*):443$", "$1$2");
      if (!ORIGIN.matcher(origin).matches()) {
        throw invalid("origins", given, "an origin", "https://shop.example.org");
      }
      origins.add(origin);
    }
    return this;
  }

  /**
   * Requires TLS, with a certificate and its key in PEM files, which are reloaded when they change.
   * In a network with service certificates, clients over TCP can then authenticate with theirs.
   */
  public NatsGatewayBuilder tls(Path certificateFile, Path keyFile) {
    try {
      tls = new ReloadingTls(certificateFile, keyFile, Gateway.trustManagerOf(bus));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured("tls", e);
    }
    return this;
  }

  /**
   * Lets clients authenticate with a token, which they can also send as their password.
   *
   * @param serviceOfToken returns the service whose rights a token has, an empty string for this
   *     peer's own rights, or nothing if the token is wrong. It may block, and should compare in
   *     constant time. It is called again every ten seconds for the tokens in use.
   */
  public NatsGatewayBuilder tokens(Function<String, Optional<String>> serviceOfToken) {
    tokens = Objects.requireNonNull(serviceOfToken, "serviceOfToken");
    return this;
  }

  /**
   * Admits clients without credentials, with this peer's own rights. Otherwise a gateway does that
   * only on loopback, and only if it accepts neither tokens nor certificates.
   */
  public NatsGatewayBuilder allowAnonymous() {
    allowsAnonymous = true;
    return this;
  }

  /**
   * Declares the subjects on which this gateway's clients respond to requests from other peers and
   * gateways. The gateway cannot distinguish a responder's subscription from any other, so on
   * undeclared subjects a responder receives only the requests of this gateway's own clients.
   *
   * @param patterns such as {@code prices} or {@code api.>}. A subscription with wildcards serves
   *     only the subjects that are named here without wildcards.
   */
  public NatsGatewayBuilder requests(String... patterns) {
    for (String pattern : patterns) {
      if (!Subjects.isPattern(pattern)) {
        throw invalid("requests", pattern, "a subject", "prices or api.>");
      }
      services.add(pattern);
    }
    return this;
  }

  /** Names topics whose names have dots. Otherwise the first token of a subject is its topic. */
  public NatsGatewayBuilder topics(String... names) {
    for (String name : names) {
      if (!Subjects.isLiteral(name)) {
        throw invalid("topics", name, "the name of a topic", "shop.orders");
      }
      dottedTopics.add(name);
    }
    return this;
  }

  /**
   * Starts the gateway, and blocks until it listens. It first waits a few seconds at most for the
   * bus to join its network, so that its first clients find the keepers.
   *
   * @throws KaikuException.Misconfigured if the gateway has no address, cannot listen, or would
   *     accept unauthenticated clients beyond loopback, or in a closed network, without {@link
   *     #allowAnonymous}
   */
  public NatsGateway start() {
    boolean checksCertificates = checksCertificates();
    boolean authenticates = tokens != null || checksCertificates;
    check();
    awaitNetwork();
    var sockets = new Sockets();
    var config =
        new GatewayConfig(
            new TopicNames(dottedTopics),
            List.copyOf(services),
            tokens,
            allowsAnonymous || !authenticates);
    var gateway = new Gateway(bus, config, sockets.loop());
    gateway.awaitTopics();
    List<URI> urls = new ArrayList<>();
    var started = new NatsGateway(sockets, gateway, Collections.unmodifiableList(urls));
    try {
      if (tcp != null) {
        urls.add(
            listen(
                sockets,
                gateway,
                tls == null ? "nats" : "tls",
                new Sockets.Endpoint(tcp, engines(tls, checksCertificates), null)));
      }
      if (webSocket != null) {
        // A browser would ask its user to choose a certificate.
        urls.add(
            listen(
                sockets,
                gateway,
                tls == null ? "ws" : "wss",
                new Sockets.Endpoint(webSocket, engines(tls, false), Set.copyOf(origins))));
      }
    } catch (KaikuException e) {
      started.close();
      throw e;
    }
    var unused =
        bus.peer()
            .stopped()
            .whenCompleteAsync((done, failure) -> started.close(), Thread.ofVirtual()::start);
    return started;
  }

  private boolean checksCertificates() {
    return tls != null && bus.peer().runtime().trust().isPresent();
  }

  /**
   * Checks the addresses and the access as {@link #start} does, without listening.
   *
   * @throws KaikuException.Misconfigured if there is no address, or it would admit any client
   *     unasked
   */
  public void check() {
    boolean authenticates = tokens != null || checksCertificates();
    if (tcp == null && webSocket == null) {
      throw new KaikuException.Misconfigured(
          "listen", "the gateway has no address", "call listen or webSocket");
    }
    for (InetSocketAddress address : Stream.of(tcp, webSocket).filter(Objects::nonNull).toList()) {
      boolean isExposed = !address.getAddress().isLoopbackAddress() && !allowsAnonymous;
      if (isExposed && !authenticates) {
        throw new KaikuException.Misconfigured(
            "tokens",
            "any host that reaches "
                + address.getHostString()
                + " could use the bus through the NATS gateway",
            "give it tokens, or allow anonymous clients");
      } else if (!authenticates && !allowsAnonymous && !bus.peer().runtime().isOpen()) {
        throw new KaikuException.Misconfigured(
            "tokens",
            "any user of this machine could use the closed network through the NATS gateway",
            "give it tokens, or allow anonymous clients");
      } else if (isExposed && tls == null) {
        LoggerFactory.getLogger(NatsGateway.class)
            .warn(
                "the NATS gateway at {} has no TLS, so tokens and messages cross the network"
                    + " unencrypted",
                address.getHostString());
      }
    }
  }

  /**
   * Waits until the neighbours have sent their service directory. It sends a request that has no
   * responder, which fails only after the directory has arrived.
   */
  private void awaitNetwork() {
    var unused =
        bus.requests("kaiku.nats.start", Codec.bytes(), Codec.bytes())
            .unobserved(Map.of())
            .requestAll(Bytes.EMPTY, DISCOVERY_TIMEOUT)
            .handle((replies, failure) -> true)
            .toCompletableFuture()
            .join();
  }

  private static Supplier<@Nullable SSLEngine> engines(
      @Nullable ReloadingTls tls, boolean asksForCertificate) {
    return () -> {
      if (tls == null) {
        return null;
      }
      SSLEngine engine = tls.context().createSSLEngine();
      engine.setUseClientMode(false);
      engine.setWantClientAuth(asksForCertificate);
      return engine;
    };
  }

  private static URI listen(
      Sockets sockets, Gateway gateway, String scheme, Sockets.Endpoint endpoint) {
    String host = endpoint.address().getHostString();
    try {
      return new URI(
          scheme,
          null,
          host,
          sockets.listen(endpoint, gateway::accept).getPort(),
          null,
          null,
          null);
    } catch (IOException | URISyntaxException e) {
      throw new KaikuException.Misconfigured(
          "nats",
          "the NATS gateway cannot listen on "
              + host
              + ":"
              + endpoint.address().getPort()
              + ": "
              + Causes.describe(e),
          "use another address",
          e);
    }
  }

  private static InetSocketAddress parse(String setting, String text) {
    Matcher parts = ADDRESS.matcher(text.strip().replaceFirst("^(nats|tls|wss?)://", ""));
    if (!parts.matches() || Integer.parseInt(parts.group(2)) > 0xffff) {
      throw invalid(setting, text, "an address", "4222 or 0.0.0.0:4222");
    }
    var address =
        new InetSocketAddress(
            Objects.requireNonNullElse(parts.group(1), "127.0.0.1"),
            Integer.parseInt(parts.group(2)));
    if (address.isUnresolved()) {
      throw new KaikuException.Misconfigured(
          setting,
          "the host " + address.getHostString() + " is unknown",
          "use an address of this machine");
    }
    return address;
  }

  private static KaikuException invalid(String setting, String text, String kind, String example) {
    return new KaikuException.Misconfigured(
        setting,
        "\"" + text + "\" is not " + kind + " for the NATS gateway",
        "write it like " + example);
  }
}
