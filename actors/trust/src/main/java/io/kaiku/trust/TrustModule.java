package io.kaiku.trust;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.CertificateModule;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.carrier.LinkCarrier;
import io.kaiku.node.carrier.LinkCodec;
import io.kaiku.node.carrier.LinkConfig;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.node.swarm.Authenticator;
import io.kaiku.trust.core.TrustExchange;
import io.kaiku.trust.core.TrustExchange.Command;
import io.kaiku.trust.core.TrustExchange.Event;
import io.kaiku.trust.core.TrustExchange.Timer;
import io.kaiku.trust.core.TrustMessage;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the {@link TrustExchange} of one peer as an actor. */
public final class TrustModule extends MachineModule<Command, TrustMessage, Timer, Event>
    implements CertificateModule {
  private static final List<String> PROTOCOLS = List.of(TrustExchange.PROTOCOL);
  private static final long MESSAGE_TTL_MS = 30_000;

  private final TrustFiles files;
  private final Optional<HomeNetwork> home;
  private final List<Permission> roles;
  private final AtomicBoolean isWakePending = new AtomicBoolean();
  private final List<Consumer<Event>> listeners = new CopyOnWriteArrayList<>();
  private volatile @Nullable PeerTrust started;
  private volatile List<Runnable> metricRemovers = List.of();

  /** Creates the module of a peer that has been given its certificate, and has no role. */
  public TrustModule(TrustFiles files) {
    this(files, Optional.empty(), List.of());
  }

  /**
   * Creates the module.
   *
   * @param home the network that has made the peer's ticket, if it was given none
   * @param roles what a ticket must allow for the peer to start
   */
  public TrustModule(TrustFiles files, Optional<HomeNetwork> home, List<Permission> roles) {
    super("service_trust", Command.class, PROTOCOLS);
    this.files = files;
    this.home = home;
    this.roles = List.copyOf(roles);
  }

  /** Returns whether the peer has started with the founder's own policy. */
  public boolean isAtHome() {
    return home.isPresent();
  }

  /** Returns the certificate and the policy of the peer, which must have started. */
  public PeerTrust trust() {
    return Objects.requireNonNull(started);
  }

  @Override
  public List<WatchedFile<?>> files() {
    return Stream.concat(files.all().stream(), home.flatMap(own -> own.policyFile).stream())
        .toList();
  }

  @Override
  public Authenticator start(
      Identity identity, PeerConfig config, Set<PeerId> members, Tools tools) {
    var trust =
        new PeerTrust(files, identity, config.network(), config.dataFolder(), members, tools);
    requireRoles(trust);
    started = trust;
    metricRemovers = TrustMetrics.register(trust, Metrics.peerTag(identity.peerId()));
    return new CertificateAuthenticator(trust, home);
  }

  /**
   * Throws what {@link #start} would throw, without changing anything.
   *
   * @param running the module that is in use, which may have a newer policy than the ticket
   */
  public void check(
      Identity identity, PeerConfig config, Tools tools, Optional<TrustModule> running) {
    var unused = new StoredPolicy(config.dataFolder()).read(config.network());
    PeerTrust trust =
        running
            .filter(other -> other.files.content().equals(files.content()))
            .map(TrustModule::trust)
            .orElseGet(
                () ->
                    new PeerTrust(
                        files, identity, config.network(), Optional.empty(), Set.of(), tools));
    try {
      requireRoles(trust);
    } catch (UnusableFileException e) {
      // The ticket is sound, so the fault lies with the settings that ask for the role.
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  private void requireRoles(PeerTrust trust) {
    if (files.hasTicket()) {
      roles.forEach(role -> requireRole(trust, role));
    }
  }

  /** While the policy admits anyone, the lack would otherwise show only when the network closes. */
  private static void requireRole(PeerTrust trust, Permission role) {
    Authorizer authorizer = trust.authorizer();
    Policy policy = authorizer.policy();
    String service = authorizer.serviceOf(trust.self);
    boolean isGranted =
        role.target().isEmpty()
            ? authorizer.grants(trust.self, role)
            : authorizer.grantsByName(trust.self, role);
    if (policy != null && service != null && !policy.isAudit() && !isGranted) {
      throw new UnusableFileException(
          Ticket.SETTING,
          "this peer's role needs the right to "
              + role
              + ", which the ticket of "
              + service
              + " lacks",
          "use one of `kaiku ticket keeper`, or grant the right and then issue a new ticket",
          null);
    }
  }

  @Override
  public void refresh(Set<PeerId> members, boolean throwsProblems) {
    home.flatMap(own -> own.policyFile)
        .map(WatchedFile::value)
        .filter(signed -> !signed.policy().admitsAnyone())
        .ifPresent(trust()::offer);
    trust().refresh(members, throwsProblems);
  }

  @Override
  public void stop() {
    metricRemovers.forEach(Runnable::run);
  }

  /** Adds a receiver of the exchange's events. It runs in the actor, and must not block. */
  public void addListener(Consumer<Event> listener) {
    listeners.add(listener);
  }

  @Override
  protected Machine<Command, TrustMessage, Timer, Event> machine(ProtocolContext context) {
    PeerTrust trust = trust();
    TrustExchange exchange =
        trust.update(
            (state, own) -> new TrustExchange(trust.self, state, nowMs -> PeerTrust.timeMs()));
    return (in, nowMs, out) -> {
      isWakePending.set(false);
      var unused =
          trust.update(
              (state, own) -> {
                exchange.handle(in, nowMs, out);
                return exchange;
              });
    };
  }

  @Override
  protected Carrier<TrustMessage> carrier() {
    return new LinkCarrier<>(LinkConfig.of(PROTOCOLS, TrustMessage.MAX_BYTES), new Codec());
  }

  @Override
  protected void began(Life<Command, TrustMessage> incarnation) {
    trust()
        .onNews(
            () -> {
              if (!isWakePending.getAndSet(true)) {
                incarnation.self().tell(Command.CHANGED);
              }
            });
    incarnation.self().tell(Command.START);
  }

  @Override
  protected void happened(Event event, Life<Command, TrustMessage> incarnation) {
    PeerTrust trust = trust();
    switch (event) {
      case TrustExchange.Refused(PeerId from, boolean isPolicy, String reason) when isPolicy ->
          reportRefusedPolicy(trust, from, reason);
      case TrustExchange.Refused refused -> {
        trust.tools.counters().count("credential.refused");
        trust
            .tools
            .log()
            .note(
                "credential.refused",
                refused.from(),
                () -> "ignored a credential that it has passed on: " + refused.reason());
      }
      case TrustExchange.Declined(PeerId by, String reason) ->
          trust.tools.log().warn("policy.declined", by, () -> "it refuses the policy: " + reason);
      case TrustExchange.Reported reported -> {}
    }
    listeners.forEach(listener -> listener.accept(event));
  }

  static void reportRefusedPolicy(PeerTrust trust, PeerId from, String reason) {
    trust.tools.counters().count("policy.refused");
    trust.tools.log().warn("policy.refused", from, () -> "refused its policy: " + reason);
  }

  private static final class Codec implements LinkCodec<TrustMessage> {
    @Override
    public TrustMessage decode(PeerId from, String protocol, Bytes message)
        throws MalformedException {
      return TrustMessage.decode(message);
    }

    @Override
    public Frame encode(TrustMessage message, String protocol) {
      return new Frame(Varint.delimited(message.encode()), 0, MESSAGE_TTL_MS, null, false);
    }
  }
}
