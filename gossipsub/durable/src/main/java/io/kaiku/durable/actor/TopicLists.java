package io.kaiku.durable.actor;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.keeper.DeclaredAccess;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the sources of one peer's {@linkplain ResolvedAccess access lists}, and the keepers'
 * reports of their own lists. Dead letters have the lists of their topic. Thread-safe.
 */
public final class TopicLists {
  private static final Logger LOG = LoggerFactory.getLogger(TopicLists.class);

  private final DurableSettings settings;
  private final Map<String, Kept> kept = new ConcurrentHashMap<>();
  private final Map<String, TopicAccess> configured = new ConcurrentHashMap<>();

  /** The lists of the topics that currently have some in their rules. */
  private final Map<String, TopicAccess> declared = new ConcurrentHashMap<>();

  /** What the keepers of each restricted topic have reported. */
  private final Map<String, Map<PeerId, Enforcement>> reports = new ConcurrentHashMap<>();

  private volatile Supplier<Authorizer> authorizer = () -> Authorizer.LISTS_ONLY;
  private volatile BiPredicate<PeerId, Set<PeerId>> administrators = (peer, keepers) -> false;

  /**
   * The access lists that the application has set in code for a topic that this peer keeps. They
   * stay in force after the topic's rules are removed.
   */
  private final class Kept implements DeclaredAccess {
    final AtomicBoolean warned = new AtomicBoolean();
    volatile Manifest.@Nullable Access lists;
    volatile Manifest.Access earlier = Manifest.Access.OPEN;

    /** The lists that the topic has in the catalogue. */
    volatile Manifest.Access catalogued = Manifest.Access.OPEN;

    private final SettingsAccess settings;

    Kept(SettingsAccess settings) {
      this.settings = settings;
    }

    Manifest.Access stored() {
      return Objects.requireNonNullElse(lists, earlier);
    }

    @Override
    public Manifest.Access restrict(Manifest.Access manifest) {
      return settings.restrict(manifest);
    }

    @Override
    public Manifest.@Nullable Access lists() {
      return lists;
    }

    @Override
    public Authorizer authorizer() {
      return TopicLists.this.authorizer();
    }

    @Override
    public boolean isAdministrator(PeerId peer, Set<PeerId> keepers) {
      return administrators.test(peer, keepers);
    }

    @Override
    public void onRestored(Manifest.Access restored) {
      earlier = restored;
    }
  }

  TopicLists(DurableSettings settings, List<String> keptTopics) {
    this.settings = settings;
    for (String topic : keptTopics) {
      kept.put(topic, new Kept(SettingsAccess.NONE));
      kept.put(DeadLetterRecord.topicFor(topic), new Kept(SettingsAccess.NONE));
    }
  }

  /** Connects the peer's policy, before the keeper or a client handles any input. */
  void setAuthorizer(Supplier<Authorizer> source) {
    authorizer = source;
  }

  /** Connects the keeper's {@link Managers#administers}, before it handles any input. */
  void setAdministrators(BiPredicate<PeerId, Set<PeerId>> test) {
    administrators = test;
  }

  /** Returns the current policy and service names. */
  public Authorizer authorizer() {
    return authorizer.get();
  }

  /** Sets the lists of a topic in {@code kaiku.streams.topics}, before the peer starts. */
  public void configure(String topic, TopicAccess lists) {
    configured.put(topic, lists);
  }

  /**
   * Sets the lists in the rules of a topic. This peer's keeper enforces them from its next request
   * on.
   *
   * @param lists null if the topic has no rules
   * @throws IllegalArgumentException if a list is too long for the keeper
   */
  public synchronized void declare(String topic, @Nullable TopicAccess lists) {
    if (lists != null && kept.containsKey(topic) && !DeadLetterRecord.isDeadLetters(topic)) {
      enforce(topic, forKeeper(lists));
    }
    declared.compute(topic, (same, old) -> TopicAccess.OPEN.equals(lists) ? null : lists);
  }

  private void enforce(String topic, Manifest.Access access) {
    keptOf(topic).lists = access;
    keptOf(DeadLetterRecord.topicFor(topic)).lists = access.forDeadLetters();
  }

  /** Returns the lists in {@code kaiku.streams.topics}, which are part of a keeper's manifest. */
  TopicAccess configuredFor(String topic) {
    return configured.getOrDefault(DeadLetterRecord.originOf(topic), TopicAccess.OPEN);
  }

  /** Returns what the keeper enforces beyond the manifest of a topic, which may be new. */
  synchronized DeclaredAccess declaredFor(String keptTopic) {
    String topic = DeadLetterRecord.originOf(keptTopic);
    if (!kept.containsKey(topic)) {
      var access =
          new SettingsAccess(
              settings.listsInheritedBy(topic),
              settings.of(topic).access().orElse(fitting(topic, configuredFor(topic))));
      kept.put(topic, new Kept(access));
      kept.put(DeadLetterRecord.topicFor(topic), new Kept(access.forDeadLetters()));
      TopicAccess inCode = declared.get(topic);
      if (inCode != null) {
        enforce(topic, fitting(topic, inCode));
      }
    }
    return keptOf(keptTopic);
  }

  /**
   * Returns the lists, or lists that admit no peer if one is too long. A keeper cannot reject a
   * topic of its catalogue.
   */
  private static Manifest.Access fitting(String topic, TopicAccess lists) {
    if (Stream.of(lists.publishers(), lists.subscribers())
        .allMatch(list -> list == null || list.size() <= Manifest.MAX_ALLOWED)) {
      return forKeeper(lists);
    }
    LOG.error(
        "the keeper admits no peer to the topic {}, because one of its access lists has more than"
            + " {} peers",
        topic,
        Manifest.MAX_ALLOWED);
    return new Manifest.Access(List.of(), List.of(), null);
  }

  private static Manifest.Access forKeeper(TopicAccess lists) {
    return new Manifest.Access(sorted(lists.publishers()), sorted(lists.subscribers()), null);
  }

  /** Records the lists that a kept topic has in the catalogue. */
  void onCatalogued(String topic, Manifest.Access lists) {
    keptOf(topic).catalogued = lists;
  }

  /** Forgets a topic that was created at run time. */
  synchronized void onDeleted(String topic) {
    kept.remove(topic);
    kept.remove(DeadLetterRecord.topicFor(topic));
  }

  /** Returns whether the settings restrict any topic, or rules in code restrict a kept one. */
  boolean hasAny() {
    return !Stream.concat(
                settings.all().map(ManifestSettings::access),
                kept.values().stream().map(Kept::stored))
            .allMatch(Manifest.Access.OPEN::equals)
        || !configured.values().stream().allMatch(TopicAccess.OPEN::equals);
  }

  /** Returns the current lists of a topic. */
  ResolvedAccess of(String topic) {
    return resolve(topic, kept.get(topic));
  }

  private ResolvedAccess resolve(String topic, @Nullable Kept state) {
    return ResolvedAccess.of(
        settings.of(topic).access(),
        configuredFor(topic),
        declared.getOrDefault(DeadLetterRecord.originOf(topic), TopicAccess.OPEN),
        state == null ? Manifest.Access.OPEN : state.catalogued,
        state == null ? Manifest.Access.OPEN : state.stored());
  }

  void onEnforcement(String topic, PeerId keeper, Enforcement enforcement) {
    if (of(topic).isRestricted()) {
      Map<PeerId, Enforcement> known =
          reports.computeIfAbsent(topic, same -> new ConcurrentHashMap<>());
      Enforcement before = known.put(keeper, enforcement);
      if (before == null || before.readersDigest() != enforcement.readersDigest()) {
        compareReaders(topic, keeper, enforcement);
      }
      if (before == null && known.size() > 2 * Manifest.MAX_KEEPERS) {
        known.keySet().retainAll(Set.of(keeper)); // The current keepers report again in a second.
      }
    }
  }

  /**
   * Warns if a keeper has a different reader list. This is not an error, because lists differ for a
   * while when they are changed.
   */
  private void compareReaders(String topic, PeerId keeper, Enforcement enforcement) {
    Collection<PeerId> readers = of(topic).readers();
    if (readers != null
        && enforcement.restrictsReaders()
        && !DeadLetterRecord.isDeadLetters(topic)
        && enforcement.readersDigest() != Enforcement.digestOf(readers)) {
      LOG.warn(
          "the keeper {} has another list of readers for topic {} than this peer, and its list"
              + " applies to the stored events; give both the same subscribers or readers",
          keeper,
          topic);
    }
  }

  /**
   * Returns whether a reader may pass the stored events of an author to the application: the author
   * is a listed publisher, or a keeper reports that it was one. Any reader that the keepers admit
   * can write dead letters, even one that this peer does not list, so their authors are checked
   * only if a keeper has no reader list.
   */
  public boolean admitsAuthor(String topic, PeerId author) {
    boolean isDeadLetters = DeadLetterRecord.isDeadLetters(topic);
    Collection<PeerId> listed = isDeadLetters ? of(topic).readers() : of(topic).publishers();
    if (listed == null || listed.contains(author)) {
      return true;
    }
    Stream<Enforcement> keepers = reports.getOrDefault(topic, Map.of()).values().stream();
    return isDeadLetters
        ? keepers.allMatch(Enforcement::restrictsReaders)
        : keepers.anyMatch(keeper -> keeper.formerPublishers().contains(author));
  }

  /**
   * Returns whether a reader may pass the stored event of a device to the application. If all
   * keepers have a publisher list, the uplink server has already checked the device, so the event
   * is accepted even if the device has since been removed from the list.
   */
  public boolean admitsDevice(String topic, Batch.Entry event) {
    Collection<PeerId> listed =
        DeviceEvents.mayBeCarried(event.attributes()) && !DeadLetterRecord.isDeadLetters(topic)
            ? of(topic).publishers()
            : null;
    if (listed == null) {
      return true;
    }
    Collection<Enforcement> keepers = reports.getOrDefault(topic, Map.of()).values();
    return (!keepers.isEmpty() && keepers.stream().allMatch(Enforcement::restrictsPublishers))
        || !DeviceEvents.isOfUnlisted(topic, event, listed);
  }

  /** Returns whether this peer keeps a topic, and may forward its live events. */
  public boolean mayForward(String topic, PeerId self) {
    Kept state = kept.get(topic);
    return state != null && resolve(topic, state).mayForward(self);
  }

  /**
   * Checks that no list in the settings would be without effect on the stored events of a topic.
   *
   * @throws IllegalArgumentException if one would
   */
  void requireEffective(String topic) {
    Manifest.Access durable = settings.of(topic).access();
    TopicAccess live = configuredFor(topic);
    String path = ConfigUtil.joinPath("kaiku", "streams", "topics", topic);
    if (durable.publishers() != null
        && live.publishers() != null
        && !live.publishers().containsAll(durable.publishers())) {
      throw new IllegalArgumentException(
          settings.of(topic).path()
              + ".publishers lets peers store events although "
              + path
              + ".publishers excludes them; remove one of the lists, or add the peers to the"
              + " second");
    }
    String letters = DeadLetterRecord.topicFor(topic);
    if (!configured.getOrDefault(letters, TopicAccess.OPEN).equals(TopicAccess.OPEN)) {
      throw new IllegalArgumentException(
          ConfigUtil.joinPath("kaiku", "streams", "topics", letters)
              + " has access lists, but dead letters have those of their topic; move them to "
              + path);
    }
  }

  /**
   * Warns once if the application uses a kept topic without the lists that it had in an earlier
   * run.
   */
  public void warnIfUndeclared(String topic) {
    Kept state = kept.get(topic);
    if (state != null
        && state.lists == null
        && resolve(topic, state).dependsOnStore()
        && !state.warned.getAndSet(true)) {
      LOG.warn(
          "the topic {} is used without rules, so its keeper enforces the access lists that an"
              + " earlier run has set in code; open it with its rules first, or with"
              + " TopicRules.signed() to remove the lists",
          topic);
    }
  }

  private Kept keptOf(String topic) {
    return Objects.requireNonNull(kept.get(topic));
  }

  private static @Nullable List<PeerId> sorted(@Nullable Set<PeerId> peers) {
    return peers == null ? null : peers.stream().sorted().toList();
  }
}
