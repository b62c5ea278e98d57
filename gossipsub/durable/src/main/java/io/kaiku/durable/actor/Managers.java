package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.Swarm;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which peers may change the catalogue and the group of this keeper, and without a policy,
 * who may destroy its subscriptions. Only its actor calls it.
 */
final class Managers {
  private static final Logger LOG = LoggerFactory.getLogger(Managers.class);

  private final DurableSettings settings;
  private final TopicLists lists;
  private final PeerConfig node;
  private final CatalogueMirror mirror;
  private final MemberRights rights;

  Managers(
      DurableSettings settings,
      TopicLists lists,
      CatalogueMirror mirror,
      MemberRights rights,
      PeerConfig node) {
    this.rights = rights;
    this.mirror = mirror;
    this.settings = settings;
    this.lists = lists;
    this.node = node;
    if (settings.catalogue.awaitsGroup()
        && settings.defaults.keepers().isEmpty()
        && !node.swarm().access().membership().usesCertificates()) {
      throw new IllegalArgumentException(
          "kaiku.durable.catalogue.await-group needs service certificates, by which the keepers"
              + " know each other; without them, list the keepers in kaiku.durable.topic.keepers");
    }
    if (settings.catalogue.enabled()
        && settings.catalogue.rule() == CatalogueSettings.Rule.ALL
        && node.swarm().access().isOpen()
        && !(node.announce().isEmpty()
            && node.listen().stream()
                .allMatch(at -> at.scope() == AddressScope.LOOPBACK || at.has(Protocol.MEMORY)))) {
      LOG.warn(
          "any host that can reach this keeper may delete its topics; list the managers in"
              + " kaiku.durable.catalogue.managers, or close the network");
    }
  }

  /** A topic that takes the events of others would otherwise show them to its own readers. */
  boolean includes(
      PeerId peer, CatalogueRequest request, @Nullable Roster roster, ProtocolContext context) {
    TopicSpec spec = request.spec();
    return mayRequest(peer, request, roster, context)
        && (spec == null
            || spec.options().sources().stream()
                .allMatch(
                    source ->
                        mayRequest(
                            peer, CatalogueRequest.change(source, 0, spec), roster, context)));
  }

  private boolean mayRequest(
      PeerId peer, CatalogueRequest request, @Nullable Roster roster, ProtocolContext context) {
    boolean isSelf = peer.equals(context.localPeer());
    boolean isEnabled =
        settings.catalogue.enabled() || request.kind() == CatalogueRequest.Kind.CONVERT;
    if (!isEnabled || (isSelf && (roster == null || roster.members().size() == 1))) {
      return isEnabled;
    }
    Authorizer authorizer = lists.authorizer();
    boolean isKeeper =
        isSelf
            || settings.defaults.keepers().containsKey(peer)
            || (roster == null && settings.catalogue.awaitsGroup() && rights.isSameService(peer))
            || (roster != null && roster.names(peer));
    if (isKeeper
        && (namesTopic(request)
            ? authorizer.allows(peer, new Permission(Right.KEEP, request.name()))
            : rights.denialOf(peer) == null)) {
      return true;
    }
    // A new site gets the events of the others, whatever lists they have, so a policy must allow
    // more for it.
    boolean creates =
        (request.kind() == CatalogueRequest.Kind.DECLARE && !isOpenToAll(request))
            || (request.kind() == CatalogueRequest.Kind.REPLICATE
                && !authorizer.needsPolicy()
                && request.version() == 0
                && mirror.manifestOf(request.name()).isEmpty());
    var wanted =
        new Permission(
            creates ? Right.CREATE : Right.MANAGE,
            namesTopic(request) ? request.name() : Permission.ALL);
    boolean isListed =
        isSelf
            || isNamed(peer)
            || (request.kind() == CatalogueRequest.Kind.DECLARE
                && OwnedName.siteOf(request.name()) != null)
            || (isAutomatic()
                && (isOnThisHost(peer, context.swarm())
                    || (isTrusted(peer, wanted) && !bypassesLists(peer, request))));
    Authorizer both = authorizer.under(LocalPolicy.OPEN.limitTo(wanted.right(), same -> isListed));
    return isOpenToAll(request) ? both.allows(peer, wanted) : both.check(peer, wanted) == null;
  }

  /**
   * Returns whether admission to the network is enough for a permission that the policy, if there
   * is one, allows. A key or a member list tells no administrator from a service. A network that is
   * being closed gives a stranger no more than it had before.
   */
  private boolean isTrusted(PeerId peer, Permission wanted) {
    Authorizer authorizer = lists.authorizer();
    boolean creates = wanted.right() == Right.CREATE;
    if (!authorizer.needsPolicy()) {
      return creates && !node.swarm().access().isOpen();
    }
    return !authorizer.admitsAnyone()
        || authorizer.grants(peer, wanted)
        || (creates && node.swarm().access().hasKeyOrList());
  }

  private boolean isNamed(PeerId peer) {
    return settings.catalogue.rule() == CatalogueSettings.Rule.ALL
        || settings.catalogue.managers().contains(peer);
  }

  /**
   * Returns whether a peer may destroy subscriptions in a network without a policy. A peer of this
   * host counts only if all keepers of the topic are here, because the others would refuse it.
   */
  boolean administers(PeerId peer, Set<PeerId> keepers, ProtocolContext context) {
    Swarm swarm = context.swarm();
    return isNamed(peer)
        || (settings.catalogue.rule() == CatalogueSettings.Rule.AUTO
            && isOnThisHost(peer, swarm)
            && keepers.stream()
                .allMatch(
                    keeper -> keeper.equals(context.localPeer()) || isOnThisHost(keeper, swarm)));
  }

  /**
   * Returns whether a request only reads. A manager gets a fuller response, but the same request
   * from another peer is not reported as denied.
   */
  private boolean isOpenToAll(CatalogueRequest request) {
    return switch (request.kind()) {
      case FIND, LIST -> true;
      case DECLARE -> mirror.manifestOf(request.name()).isPresent();
      default -> false;
    };
  }

  private static boolean namesTopic(CatalogueRequest request) {
    return switch (request.kind()) {
      case FIND, DECLARE, CHANGE, DELETE, CONVERT, REPLICATE, RESUME, JOIN -> true;
      default -> false;
    };
  }

  /**
   * Returns whether a request concerns a topic whose lists restrict the peer. A request about the
   * group concerns all topics.
   */
  private boolean bypassesLists(PeerId peer, CatalogueRequest request) {
    Stream<String> topics =
        namesTopic(request) ? Stream.of(request.name()) : mirror.names().stream();
    return topics
        .flatMap(topic -> mirror.manifestOf(topic).stream())
        .map(Manifest::access)
        .anyMatch(access -> !access.toPolicy().allowsAll(peer));
  }

  /**
   * Returns whether managers are chosen automatically. Any access list turns this off, because it
   * shows that the operator does not trust all peers, and a manager could bypass the list.
   */
  private boolean isAutomatic() {
    return settings.catalogue.rule() == CatalogueSettings.Rule.AUTO && !lists.hasAny();
  }

  /**
   * Returns whether a peer is connected from this host. No peer counts as local if this keeper has
   * announced addresses, because those suggest a reverse proxy or an onion service, which makes
   * every peer look local.
   */
  private boolean isOnThisHost(PeerId peer, Swarm swarm) {
    return node.announce().isEmpty()
        && !swarm.isProxied()
        && swarm.connections(peer).stream()
            .anyMatch(
                connection ->
                    isLocal(connection.facts().localAddress(), connection.remoteAddress()));
  }

  /**
   * Returns whether a connection is plain TCP or QUIC from this host. Browser transports do not
   * count, because any web page can dial the host of its visitor.
   */
  static boolean isLocal(Multiaddr local, Multiaddr remote) {
    Multiaddr path = remote.withoutPeerId();
    boolean isPlain =
        path.components().size() == (path.has(Protocol.QUIC_V1) ? 3 : 2)
            && (path.has(Protocol.TCP) || path.has(Protocol.QUIC_V1));
    return isPlain
        && path.ip().isPresent()
        && (path.ip().equals(local.ip())
            || (local.scope() == AddressScope.UNSPECIFIED
                && path.scope() == AddressScope.LOOPBACK));
  }
}
