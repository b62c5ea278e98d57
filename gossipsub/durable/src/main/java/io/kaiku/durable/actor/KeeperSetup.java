package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.CataloguePolicy;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Derives the configuration of a keeper from the settings of its peer. */
final class KeeperSetup {
  final DurableSettings settings;
  final PeerId self;

  /** The topics in the settings, without their dead letters. */
  final List<String> kept;

  private final String dataCentre;
  private final TopicLists lists;
  private final MemberRights rights;
  private final MessageVerifier verifier = new MessageVerifier();
  private final Optional<GroupLogProvider> provider;

  KeeperSetup(
      DurableSettings settings,
      PeerId self,
      String dataCentre,
      TopicLists lists,
      MemberRights rights) {
    this.settings = settings;
    this.self = self;
    this.kept = settings.keptBy(self);
    this.dataCentre = dataCentre;
    this.lists = lists;
    this.rights = rights;
    this.provider = settings.isKeeper(kept) ? GroupLogProvider.find() : Optional.empty();
  }

  /**
   * Returns the configuration of the catalogue.
   *
   * @param context is first called when the keeper runs
   * @param wakeUp see {@link GroupLogProvider#factory}
   */
  CatalogueConfig catalogue(
      BiPredicate<PeerId, CatalogueRequest> managers,
      KeeperFinder finder,
      Supplier<ProtocolContext> context,
      Runnable wakeUp) {
    SortedMap<String, CatalogueConfig.Configured> configured = new TreeMap<>();
    for (String topic : kept) {
      ManifestSettings manifest = settings.of(topic);
      if (!manifest.keepers().isEmpty() && !manifest.keepers().containsKey(self)) {
        throw new IllegalArgumentException(
            "this peer is to keep the topic "
                + topic
                + ", but "
                + manifest.path()
                + ".keepers does not list its PeerId "
                + self);
      }
      configured.put(
          topic,
          new CatalogueConfig.Configured(
              manifest.specOf(topic, lists.configuredFor(topic)), manifest.keepers()));
    }
    GroupLog.Factory logs =
        (group, founds, appliedIndex) ->
            new DeferredLog(
                () ->
                    provider
                        .orElseThrow()
                        .factory(
                            settings.groupLog.orElseThrow(),
                            settings.store.files(),
                            context.get(),
                            rights::denialOf,
                            wakeUp)
                        .open(group, founds, appliedIndex));
    return new CatalogueConfig(
        self,
        dataCentre,
        settings.fellowsOf(self),
        configured,
        settings.catalogue.prefixes(),
        new Policy(managers, finder, rights, settings),
        this::topicConfig,
        () ->
            MessageAuthor.of(
                context.get().self().identity(),
                TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis())),
        nowMs -> System.currentTimeMillis(),
        canJoinGroup() ? logs : null,
        whyNoGroup(),
        CatalogueConfig.Limits.DEFAULT);
  }

  private record Policy(
      BiPredicate<PeerId, CatalogueRequest> managers,
      KeeperFinder finder,
      MemberRights rights,
      DurableSettings settings)
      implements CataloguePolicy {
    @Override
    public boolean mayManage(PeerId peer, CatalogueRequest request) {
      return managers.test(peer, request);
    }

    @Override
    public @Nullable Denial denialOf(PeerId peer, CatalogueRequest request) {
      return rights.denialOf(peer, request);
    }

    @Override
    public boolean awaitsGroup() {
      return settings.catalogue.awaitsGroup();
    }

    @Override
    public boolean mayRecruit(PeerId peer) {
      return awaitsGroup() && rights.isSameService(peer);
    }

    @Override
    public List<PeerId> keepersIn(String dataCentre, String topic) {
      return finder.keepersIn(dataCentre, topic);
    }

    @Override
    public @Nullable PeerId keeperOf(String topic) {
      return finder.lastAnnouncerOf(topic);
    }

    @Override
    public @Nullable Denial denialOf(PeerId member) {
      Denial denial = rights.denialOf(member);
      return denial == null || denial.isTemporary() ? null : denial;
    }

    @Override
    public @Nullable Denial denialOf(PeerId keeper, String topic) {
      return rights.denialOf(keeper, topic);
    }

    /** Omits the access lists, because the keeper enforces those of its settings in any case. */
    @Override
    public TopicSpec defaultsOf(String topic) {
      return settings
          .of(topic)
          .specOf(topic, TopicAccess.OPEN)
          .withAccess(Manifest.Access.OPEN)
          .withSettingsVersion(0);
    }
  }

  private KeeperConfig topicConfig(String topic, Manifest manifest) {
    ManifestSettings own = settings.of(topic);
    return new KeeperConfig(
        topic,
        self,
        manifest,
        own.leaseDelayMs(),
        verifier::verify,
        nowMs -> System.currentTimeMillis(),
        own.maxDeadLetters(),
        lists.declaredFor(topic));
  }

  boolean canJoinGroup() {
    return whyNoGroup().isEmpty();
  }

  /** Returns why this keeper cannot join a group, or an empty string. */
  private String whyNoGroup() {
    if (provider.isEmpty()) {
      return "it lacks the library for keeper groups; add the dependency"
          + " io.kaiku:kaiku-keeper-group";
    }
    return settings.groupLog.isEmpty()
        ? "it has no place for the log of a keeper group; give it a data directory on a persistent"
            + " volume"
        : "";
  }
}
