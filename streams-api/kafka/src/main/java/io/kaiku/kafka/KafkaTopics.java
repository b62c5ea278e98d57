package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.ExternalBackend;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.actor.PublishWindows;
import io.kaiku.durable.actor.PublisherMetrics;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.manage.KafkaReport;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** The durable topics of one peer that live on Kafka. Thread-safe. */
final class KafkaTopics implements ExternalBackend {
  /** The limit on consumers and replays, each of which has its own threads and connections. */
  private static final int MAX_READERS = 1_024;

  private final Semaphore readerPermits = new Semaphore(MAX_READERS);
  private final PeerId self;
  private final String dataCentre;
  private final Map<String, KafkaSettings> topics;
  private final PublishWindows windows;
  private final PublisherMetrics metrics;
  private final Map<KafkaSettings.Cluster, Cluster> clusters = new HashMap<>();
  private final Map<String, TopicAdmin> admins = new HashMap<>();
  private final Map<String, StatusService> statuses = new HashMap<>();
  private final Map<String, KafkaPublisher> publishers = new ConcurrentHashMap<>();
  private final Set<MemberHost> members = ConcurrentHashMap.newKeySet();
  private volatile boolean isClosed;

  KafkaTopics(
      Map<String, KafkaSettings> topics,
      PeerId self,
      String dataCentre,
      PublishWindows windows,
      PublisherMetrics metrics) {
    this.topics = topics;
    this.windows = windows;
    this.metrics = metrics;
    this.self = self;
    this.dataCentre = dataCentre;
    topics.forEach(
        (name, settings) -> {
          Cluster cluster =
              clusters.computeIfAbsent(settings.cluster(), same -> new Cluster(settings));
          var admin = new TopicAdmin(name, settings, cluster);
          for (String topic : List.of(name, DeadLetterRecord.topicFor(name))) {
            admins.put(topic, admin);
            statuses.put(topic, new StatusService(admin, topic));
          }
        });
  }

  @Override
  public boolean withholdsLiveEvents(String topic) {
    return settingsOf(topic).liveEvents().isEmpty()
        && !adminOf(topic)
            .cluster
            .clients
            .get("security.protocol", "PLAINTEXT")
            .equalsIgnoreCase("PLAINTEXT");
  }

  @Override
  public Publisher publisher(String topic, PubSub pubSub) {
    boolean isLive =
        !DeadLetterRecord.isDeadLetters(topic)
            && settingsOf(topic).liveEvents().orElse(!withholdsLiveEvents(topic));
    return publishers.computeIfAbsent(
        topic,
        same ->
            new KafkaPublisher(
                topic,
                new RecordSender(adminOf(topic), topic),
                windows.of(topic, pubSub.settings()),
                metrics,
                isLive ? pubSub : null));
  }

  @Override
  public synchronized MemberHost join(
      String topic,
      SubscriptionMember.Options options,
      MemberHost.Application application,
      MemberHost.Environment environment) {
    TopicAdmin admin = adminOf(topic);
    var host = new MemberHost(this, topic, options.name(), application, environment);
    host.observe(() -> {}, () -> members.remove(host));
    members.add(host);
    try {
      startReader(admin, new KafkaMember(admin, topic, options, host, self, dataCentre)::run);
    } catch (DurableFailure e) {
      members.remove(host);
      throw e;
    }
    return host;
  }

  @Override
  public Reader replay(String topic, StartPoint start, boolean follows) {
    var replay = new KafkaReplay(adminOf(topic), topic, start, follows);
    startReader(adminOf(topic), replay::run);
    return replay;
  }

  private void startReader(TopicAdmin admin, Runnable reader) {
    if (!readerPermits.tryAcquire()) {
      throw new DurableFailure(
          DurableFailure.Kind.UNAVAILABLE,
          "this peer already has " + MAX_READERS + " consumers and replays of topics on Kafka");
    }
    admin.cluster.start(
        () -> {
          try {
            reader.run();
          } finally {
            readerPermits.release();
          }
        });
  }

  @Override
  public CompletionStage<?> change(String topic, SubscriptionChange.Request request) {
    return onSubscription(
        topic,
        request.name(),
        subscription -> {
          switch (request.kind()) {
            case OPEN -> subscription.create(request.subjects(), request.start());
            case JOIN -> subscription.join(request.subjects(), request.start());
            case REMOVE_SUBJECTS -> subscription.removeSubjects(request.subjects());
            case REFILTER, RECREATE ->
                throw new IllegalArgumentException("a topic on Kafka has no NATS consumers");
            case FIND -> subscription.require();
            case RESET -> subscription.reset(request.start());
            case DELETE -> subscription.delete();
          }
          return true;
        });
  }

  @Override
  public CompletionStage<List<InterventionState>> intervene(
      String topic, Intervention.Request request) {
    return onSubscription(
        topic, request.name(), subscription -> new InterventionWriter(subscription).apply(request));
  }

  private <R> CompletionStage<R> onSubscription(
      String topic, String name, Function<KafkaSubscription, R> request) {
    return call(
        topic,
        admin -> {
          TopicInfo info = admin.require(topic);
          try (var log = new ControlLog(admin, topic)) {
            return request.apply(new KafkaSubscription(admin, log, info, name));
          }
        });
  }

  @Override
  public CompletionStage<KafkaReport> inspect(String topic, Inspection.Request request) {
    if (request.givesUp()) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the topic is on Kafka, whose own tools recover a partition that has lost all copies");
    }
    requireOpen();
    return Objects.requireNonNull(statuses.get(topic)).request();
  }

  @Override
  public CompletionStage<TopicSpec> declare(String topic, UnaryOperator<TopicSpec> definition) {
    KafkaSettings own = settingsOf(topic);
    TopicSpec spec = checked(definition.apply(own.defaults()));
    if (own.isCompacted() && !spec.retention().equals(own.defaults().retention())) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, KafkaSettings.COMPACTED);
    }
    return call(topic, admin -> admin.declare(spec));
  }

  private static TopicSpec checked(TopicSpec spec) {
    String objection = KafkaSettings.objectionTo(spec);
    if (objection != null) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, objection);
    }
    return KafkaSettings.resolveAge(spec);
  }

  @Override
  public CompletionStage<Optional<TopicSpec>> find(String topic) {
    return call(topic, admin -> admin.find(topic).map(TopicInfo::spec));
  }

  @Override
  public CompletionStage<TopicSpec> alter(String topic, UnaryOperator<TopicSpec> change) {
    return call(topic, admin -> admin.alter(spec -> checked(change.apply(spec))));
  }

  @Override
  public CompletionStage<Boolean> delete(String topic) {
    return call(topic, TopicAdmin::delete);
  }

  private <R> CompletionStage<R> call(String topic, Function<TopicAdmin, R> request) {
    TopicAdmin admin = adminOf(topic);
    return admin.cluster.call(() -> request.apply(admin));
  }

  private TopicAdmin adminOf(String topic) {
    requireOpen();
    return Objects.requireNonNull(admins.get(topic));
  }

  private KafkaSettings settingsOf(String topic) {
    return Objects.requireNonNull(topics.get(DeadLetterRecord.originOf(topic)));
  }

  private void requireOpen() {
    if (isClosed) {
      throw DurableFailure.stopped();
    }
  }

  @Override
  public Set<MemberHost> members() {
    return members;
  }

  @Override
  public void close() {
    synchronized (this) {
      if (isClosed) {
        return;
      }
      isClosed = true;
    }
    members.forEach(MemberHost::abort);
    publishers.values().forEach(KafkaPublisher::close);
    clusters.values().forEach(Cluster::close);
  }
}
