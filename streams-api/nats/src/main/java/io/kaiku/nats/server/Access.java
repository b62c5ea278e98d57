package io.kaiku.nats.server;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.Services;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.TrustModule;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Finds the service of a client, and asks the peer's authorizer for its rights. Thread-safe. */
final class Access {
  private final GatewayConfig config;

  /** Null in a network without certificates, where all clients have the service "". */
  private final @Nullable PeerTrust trust;

  private final String ownService;
  private final Services services;

  /** What a client has presented. Each part may be empty. */
  record Credentials(String token, List<X509Certificate> chain) {
    static final Credentials NONE = new Credentials("", List.of());

    /** Omits the token. */
    @Override
    public String toString() {
      return "Credentials";
    }
  }

  Access(EventBus bus, GatewayConfig config) {
    this.config = config;
    this.services = bus.peer().runtime().services();
    this.trust = bus.peer().runtime().trust().map(TrustModule::trust).orElse(null);
    this.ownService = trust == null ? "" : trust.certificate().service();
  }

  boolean needsCredentials() {
    return !config.isOpen();
  }

  /** Returns whether every right would be denied, only because no policy has arrived yet. */
  boolean awaitsPolicy() {
    return trust != null && trust.authorizer().policy() == null;
  }

  /** Runs a listener, which must not block, after each change of the policy. */
  Registration onPolicyChanged(Runnable listener) {
    PeerTrust watched = trust;
    if (watched == null) {
      return () -> {};
    }
    var latest = new AtomicReference<@Nullable Policy>(watched.authorizer().policy());
    var registration =
        watched.onChange(
            () -> {
              Policy current = watched.authorizer().policy();
              if (!Objects.equals(latest.getAndSet(current), current)) {
                listener.run();
              }
            });
    return registration::close;
  }

  /**
   * Returns the service of a client. A token takes precedence over a certificate. It can block.
   *
   * @throws MalformedException with the reason why the client is refused
   */
  String serviceOf(Credentials given) throws MalformedException {
    var tokens = config.tokens();
    String service = "";
    if (tokens != null && !given.token.isEmpty()) {
      service =
          tokens.apply(given.token).orElseThrow(() -> new MalformedException("its token is wrong"));
    } else if (trust != null && !given.chain.isEmpty()) {
      service = trust.serviceOf(given.chain);
    } else if (!config.isOpen()) {
      throw new MalformedException("it has presented neither a token nor a certificate");
    }
    if (service.isEmpty()) {
      return ownService;
    }
    Policy policy = trust == null ? null : trust.authorizer().policy();
    if (policy == null) {
      throw new MalformedException("its token stands for " + service + ", but there is no policy");
    } else if (policy.revokes(service)) {
      throw new MalformedException("the policy has revoked the service " + service);
    }
    return service;
  }

  /** Returns why a service lacks a permission, which is also logged, or null if it has it. */
  @Nullable String denial(String service, Permission wanted) {
    Denial denial =
        trust == null ? null : trust.authorizer().checkActing(ownService, service, wanted);
    return denial == null ? null : denial.text();
  }

  /** Returns whether a service has a permission, without logging that it has not. */
  boolean allows(String service, Permission wanted) {
    return trust == null || trust.authorizer().allowsActing(ownService, service, wanted);
  }

  /** Returns whether the client of another gateway may get the requests on a subject. */
  boolean mayServe(PeerId gateway, String service, String subject) {
    Authorizer authorizer = authorizerOf(subject);
    var serving = new Permission(Right.SERVE, subject);
    String node = authorizer.serviceOf(gateway);
    return authorizer.allows(gateway, serving)
        && (node == null || authorizer.allowsActing(node, service, serving));
  }

  /** Returns why another gateway may not send a request, which is also logged, or null. */
  @Nullable Denial denialOfCall(PeerId gateway, String subject) {
    return authorizerOf(subject).check(gateway, new Permission(Right.CALL, subject));
  }

  private Authorizer authorizerOf(String subject) {
    return services.authorizer().under(services.listsOf(subject, null, null));
  }

  /** Returns the service that a message of another gateway comes from, or an empty string. */
  String attribute(PeerId gateway, String claimed, Permission used) {
    Authorizer authorizer = services.authorizer();
    return Objects.requireNonNullElse(
        authorizer.attribute(authorizer.serviceOf(gateway), claimed, used), "");
  }

  /** Returns whether a gateway has a permission, also through a service that it acts for. */
  boolean allowsGateway(PeerId gateway, Permission wanted) {
    return services.authorizer().allows(gateway, wanted);
  }

  /** Returns whether another gateway can have clients of a service. */
  boolean mayActFor(PeerId gateway, String service) {
    return trust == null
        || service.equals(services.authorizer().serviceOf(gateway))
        || allowsGateway(gateway, new Permission(Right.ACT_FOR, service));
  }

  boolean allowsItself(Permission wanted) {
    return allowsGateway(services.environment().peer().id(), wanted);
  }

  /**
   * Returns whether a service differs from the gateway's own. Its events and calls then need a
   * header that names it.
   */
  boolean isOther(String service) {
    return !service.equals(ownService);
  }
}
