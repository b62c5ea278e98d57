package io.kaiku.streams.bus;

import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.manage.KafkaReport;
import io.kaiku.durable.core.manage.TopicReport;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state of a durable topic, as its keepers have reported it. Immutable. */
public final class LogStatus {
  private final String topic;
  private final Rules rules;
  private final @Nullable PeerId leader;
  private final long lastOffset;
  private final Optional<String> site;
  private final List<Site> otherSites;
  private final List<Keeper> keepers;
  private final List<Subscription> subscriptions;

  private record Rules(
      boolean isOrdered,
      long version,
      int copies,
      int dataCentres,
      Manifest.Retention retention,
      Optional<String> kafkaTopic) {}

  static LogStatus of(String topic, TopicReport report) {
    return switch (report) {
      case Inspection.Reports reports -> new LogStatus(topic, reports);
      case KafkaReport kafka -> new LogStatus(topic, kafka);
    };
  }

  private LogStatus(String topic, KafkaReport report) {
    KeeperStatus status = report.status();
    this.topic = topic;
    this.rules =
        new Rules(
            status.report().getStreams() == 1,
            0,
            report.spec().copies(),
            1,
            report.spec().retention(),
            Optional.of(report.kafkaTopic()));
    this.leader = null;
    this.site = Optional.empty();
    this.otherSites = List.of();
    this.lastOffset = status.report().getLastOffset();
    this.keepers = List.of(new Keeper(report.clusterId(), "", status, report.problem()));
    this.subscriptions =
        status.report().getSubscriptionsList().stream()
            .map(each -> new Subscription(topic, each, !report.denied().contains(each.getName())))
            .toList();
  }

  private LogStatus(String topic, Inspection.Reports result) {
    Manifest manifest = result.manifest();
    this.topic = topic;
    this.rules =
        new Rules(
            manifest.isOrdered(),
            manifest.version(),
            manifest.copies(),
            manifest.dataCentres(),
            manifest.retention(),
            Optional.empty());
    this.leader = result.leader();
    boolean isReplicated = manifest.site().isReplicated();
    this.site = isReplicated ? Optional.of(manifest.site().name()) : Optional.empty();
    this.otherSites =
        DeadLetterRecord.isDeadLetters(topic)
            ? List.of()
            : manifest.site().others().stream().map(other -> siteOf(other, result)).toList();
    this.lastOffset = result.lastOffset();
    this.keepers =
        Stream.concat(manifest.keepers().keySet().stream(), manifest.retired().stream())
            .map(id -> keeperOf(id, result))
            .toList();
    this.subscriptions =
        result.reports().entrySet().stream()
            .filter(report -> manifest.isKeeper(report.getKey()))
            .map(report -> report.getValue().report())
            .max(
                Comparator.comparing(Wire.Report::getUpToDate)
                    .thenComparingLong(Wire.Report::getHeld)
                    .thenComparingInt(LogStatus::rowsOf))
            .map(Wire.Report::getSubscriptionsList)
            .orElse(List.of())
            .stream()
            .map(each -> new Subscription(topic, each, true))
            .toList();
  }

  private static Keeper keeperOf(PeerId id, Inspection.Reports result) {
    KeeperStatus report = result.reports().get(id);
    Refusal refusal = report == null ? result.refusals().get(id) : report.refusal();
    return new Keeper(
        id.toString(),
        result.manifest().keepers().get(id),
        report,
        refusal == null ? null : refusal.text());
  }

  /** A keeper that has been deposed without noticing it may report too. */
  private static Site siteOf(String name, Inspection.Reports result) {
    return new Site(
        result.reports().entrySet().stream()
            .sorted(Comparator.comparing(report -> !report.getKey().equals(result.leader())))
            .flatMap(report -> report.getValue().report().getSitesList().stream())
            .filter(report -> report.getSite().equals(name))
            .findFirst()
            .orElseGet(
                () ->
                    Wire.SiteReport.newBuilder()
                        .setSite(name)
                        .setProblem("its state is unknown, because no leader has reported it")
                        .build()));
  }

  /** Returns the name of the topic. */
  public String topic() {
    return topic;
  }

  /**
   * Returns the name of the Kafka topic, if the topic lives on Kafka. It then has no leader, and
   * the cluster appears as its only {@linkplain #keepers keeper}: that has the cluster's ID, a
   * stream for each partition, and no size.
   */
  public Optional<String> kafkaTopic() {
    return rules.kafkaTopic;
  }

  /**
   * Returns whether it is an {@linkplain DurableTopic ordered topic}, and not one with publisher
   * order. A topic on Kafka is ordered if it has one partition.
   */
  public boolean ordered() {
    return rules.isOrdered;
  }

  /**
   * Returns the peer ID of the keeper that orders new events. There is none while no majority of
   * the keepers has elected one, or if the topic has publisher order.
   */
  public Optional<String> leader() {
    return Optional.ofNullable(leader).map(PeerId::toString);
  }

  /**
   * Returns the {@linkplain Stored#offset offset} of the last event, or 0 if there is none. It is 0
   * in a postbox, where each recipient has its own offsets.
   */
  public long lastOffset() {
    return lastOffset;
  }

  /** Returns the version of the topic's manifest. */
  public long version() {
    return rules.version;
  }

  /** Returns the number of keepers that must sync an event before it is acknowledged. */
  public int copies() {
    return rules.copies;
  }

  /** Returns the number of data centres that those keepers must be in. */
  public int dataCentres() {
    return rules.dataCentres;
  }

  /** Returns how long events are kept, or with {@link #autoMaxAge}, how long at least. */
  public Duration maxAge() {
    return Duration.ofMillis(Manifest.Retention.shown(rules.retention.maxAgeMs()));
  }

  /**
   * Returns whether events {@linkplain TopicDefinition#withAutoMaxAge stay while they are needed}.
   * The {@linkplain Keeper#warnings warnings} of the keepers then name what needs old events.
   */
  public boolean autoMaxAge() {
    return rules.retention.keepsNeeded();
  }

  /** Returns the size limit at each keeper, if there is one. */
  public OptionalLong maxBytes() {
    long limit = rules.retention.maxBytes();
    return limit == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(limit);
  }

  /**
   * Returns the site of a {@linkplain TopicDefinition#withSites replicated topic} that this status
   * describes, which is the one that this peer uses.
   */
  public Optional<String> site() {
    return site;
  }

  /** Returns the other sites of a replicated topic, as this one sees them. */
  public List<Site> otherSites() {
    return otherSites;
  }

  /** Returns all keepers, also those that are retired or have not responded. */
  public List<Keeper> keepers() {
    return keepers;
  }

  /** Returns the subscriptions by name, according to the keeper that is most up to date. */
  public List<Subscription> subscriptions() {
    return subscriptions;
  }

  @Override
  public String toString() {
    return "LogStatus(topic="
        + topic
        + ", keepers="
        + keepers
        + ", subscriptions="
        + subscriptions
        + ")";
  }

  /** Counts the details of a report. A keeper may not know of a retry yet. */
  private static int rowsOf(Wire.Report report) {
    return report.getSubscriptionsList().stream()
        .map(Wire.SubscriptionReport::getDetails)
        .mapToInt(one -> one.getRetries() + one.getMembersCount() + one.getBlockedTotal())
        .sum();
  }

  private static Optional<Instant> timeOf(long timeMs) {
    return timeMs == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(timeMs));
  }

  /** Another site of a replicated topic. */
  public static final class Site {
    private final Wire.SiteReport report;

    private Site(Wire.SiteReport report) {
      this.report = report;
    }

    /** Returns its name. */
    public String name() {
      return report.getSite();
    }

    /**
     * Returns how many events of the reporting site it has not confirmed. Unless a third site has
     * them, they would be lost with the reporting one. The number includes those in transit, and
     * after a restart during an outage, also some that it has.
     */
    public long lag() {
      return report.getUnconfirmed();
    }

    /** Returns the timestamp of the oldest of those events that is still kept. */
    public Optional<Instant> oldest() {
      return timeOf(report.getOldestMs());
    }

    /**
     * Returns how many of its events the reporting site has heard of, and has yet to import. It
     * does not hear of any during an outage.
     */
    public long awaited() {
      return report.getAwaited();
    }

    /**
     * Returns why its events are not being imported, or that its definition of the topic differs,
     * as a clause such as "its keepers do not respond".
     */
    public Optional<String> problem() {
      return Optional.of(report.getProblem()).filter(text -> !text.isEmpty());
    }

    @Override
    public String toString() {
      return name() + " (lag " + lag() + problem().map(text -> "; " + text).orElse("") + ")";
    }
  }

  /** The state of one keeper. Its numbers are 0 if it has not {@linkplain #reported reported}. */
  public static final class Keeper {
    private static final KeeperStatus NONE = KeeperStatus.unknown(0, null);

    private final String id;
    private final @Nullable String dataCentre;
    private final boolean reported;
    private final KeeperStatus status;
    private final @Nullable String refusal;

    private Keeper(
        String id,
        @Nullable String dataCentre,
        @Nullable KeeperStatus report,
        @Nullable String refusal) {
      this.id = id;
      this.dataCentre = dataCentre;
      this.reported = report != null;
      this.status = Objects.requireNonNullElse(report, NONE);
      this.refusal = refusal;
    }

    /** Returns its peer ID. */
    public String id() {
      return id;
    }

    /** Returns its data centre in the manifest, or an empty string. */
    public String dataCentre() {
      return Objects.requireNonNullElse(dataCentre, "");
    }

    /**
     * Returns whether it only hands over its events. It may be wiped once it is {@link #upToDate}
     * and nothing is {@link #underReplicated}.
     */
    public boolean retired() {
      return dataCentre == null;
    }

    /** Returns whether it has reported its state. */
    public boolean reported() {
      return reported;
    }

    /**
     * Returns why it takes no new events, or which limit of the topic it has reached, as a clause
     * such as "its disk is full".
     */
    public Optional<String> problem() {
      if (refusal == null) {
        return reported ? Optional.empty() : Optional.of("it does not respond");
      }
      return Optional.of(refusal);
    }

    /**
     * Returns what its operator should act on, each with its remedy: the limits that are at least
     * 80 % used, the subscriptions, dead letters and sites that hold back the space of old events,
     * a clock that has jumped, and settings that are older than its store. The wording may change.
     */
    public List<String> warnings() {
      return List.copyOf(
          KeeperStatus.warnings(status.report().getHealth(), status.version()).values());
    }

    /**
     * Returns the number of the topic's dead letters that are open or being retried. It follows
     * changes within seconds, and is empty for a keeper of release 1.2. On Kafka, it includes the
     * unresolved letters of expired events and of deleted subscriptions.
     */
    public OptionalLong openDeadLetters() {
      Wire.Health health = status.report().getHealth();
      return health.hasOpenLetters()
          ? OptionalLong.of(health.getOpenLetters())
          : OptionalLong.empty();
    }

    /** Returns the version of the manifest that it runs. */
    public long version() {
      return status.version();
    }

    /**
     * Returns whether it has recently heard from all other keepers. Otherwise {@link #unavailable}
     * and {@link #underReplicated} can be wrong.
     */
    public boolean upToDate() {
      return status.report().getUpToDate();
    }

    /** Returns the number of events that it holds. */
    public long events() {
      return status.report().getHeld();
    }

    /** Returns about how much space they take. */
    public long bytes() {
      return status.report().getBytes();
    }

    /**
     * Returns the number of streams. Each start of a publisher makes one, unless the topic is
     * {@linkplain LogStatus#ordered ordered}.
     */
    public int streams() {
      return status.report().getStreams();
    }

    /** Returns the timestamp of its oldest event. */
    public Optional<Instant> oldest() {
      return timeOf(status.report().getOldestMs());
    }

    /** Returns the number of acknowledged events that it lacks. */
    public long behind() {
      return status.report().getBehind();
    }

    /**
     * Returns how many of those no keeper is known to have. Their streams wait until a copy
     * returns, or until {@link EventLog#giveUpUnavailable}.
     */
    public long unavailable() {
      return status.report().getUnavailable();
    }

    /** Returns how many of its events have too few copies at present. */
    public long underReplicated() {
      return status.report().getUnderReplicated();
    }

    @Override
    public String toString() {
      return id + " (" + problem().orElse(events() + " events, " + behind() + " behind") + ")";
    }
  }

  /**
   * The state of one named subscription. Its numbers are 0 if it is not {@linkplain #reported
   * reported}.
   */
  public static final class Subscription {
    private final String topic;
    private final Wire.SubscriptionReport status;
    private final boolean reported;

    private Subscription(String topic, Wire.SubscriptionReport status, boolean reported) {
      this.topic = topic;
      this.status = status;
      this.reported = reported;
    }

    /**
     * Returns whether its state is known. Only its name is known if the topic is on Kafka, and the
     * ACLs do not let this client describe its consumer group.
     */
    public boolean reported() {
      return reported;
    }

    /** Returns its name. */
    public String name() {
      return status.getName();
    }

    /** Returns the sites whose events it handles, if it has stated them. */
    public Optional<Origins> origins() {
      return Optional.of(new OriginFilter(status.getOrigins()))
          .filter(OriginFilter::isStated)
          .map(Origins::new);
    }

    /** Returns the number of its running consumers. */
    public int consumers() {
      return status.getMembers();
    }

    /**
     * Returns the number of unhandled events. It is exact as far as the consumers have read. Beyond
     * that, it includes all subjects, and assumes that the events are spread evenly over the
     * consumers.
     */
    public long lag() {
      return status.getLag();
    }

    /**
     * Returns whether it needs attention: an event has failed three times or for ten seconds, a
     * consumer is stuck, or events have waited for a minute without any progress.
     */
    public boolean stalled() {
      return status.getDetails().getStalled();
    }

    /** Returns its running consumers. The subscriptions of a topic share a limit of 2,048 rows. */
    public List<ConsumerStatus> members() {
      return status.getDetails().getMembersList().stream().map(ConsumerStatus::new).toList();
    }

    /**
     * Returns its failing events, first those that failed first. The subscriptions of a topic share
     * a limit of 2,048 rows.
     */
    public List<BlockedEvent> blocked() {
      return status.getDetails().getBlockedList().stream()
          .map(one -> new BlockedEvent(topic, one))
          .toList();
    }

    /** Returns the number of its failing events, including those beyond that limit. */
    public int blockedCount() {
      return status.getDetails().getBlockedTotal();
    }

    /**
     * Returns the number of its dead letters that are {@linkplain DeadLetter.State#RETRYING being
     * retried}.
     */
    public int pendingRetries() {
      return status.getDetails().getRetries();
    }

    /** Returns the timestamp of the oldest unhandled event. */
    public Optional<Instant> oldest() {
      return timeOf(status.getOldestMs());
    }

    @Override
    public String toString() {
      return name()
          + (reported ? " (" + consumers() + " consumers, lag " + lag() + ")" : " (unknown)");
    }
  }
}
