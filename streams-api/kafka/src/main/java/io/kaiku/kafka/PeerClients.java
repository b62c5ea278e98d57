package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.KafkaProvider;
import io.kaiku.durable.actor.KafkaSettings;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.client.Intervention;
import io.kaiku.durable.core.client.KafkaReport;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/** The Kafka clients of one peer's durable topics. */
final class PeerClients implements KafkaProvider.Clients {
  /** The limit on consumers and replays, each of which has its own threads and connections. */
  private static final int MAX_READERS = 1_024;

  private final Semaphore readerPermits = new Semaphore(MAX_READERS);
  private final PeerId self;
  private final String dataCentre;
  private final Map<KafkaSettings.Cluster, Cluster> clusters = new HashMap<>();
  private final Map<String, TopicAdmin> admins = new HashMap<>();
  private final Map<String, RecordSender> senders = new HashMap<>();
  private final Map<String, StatusService> statuses = new HashMap<>();

  PeerClients(Map<String, KafkaSettings> topics, PeerId self, String dataCentre) {
    this.self = self;
    this.dataCentre = dataCentre;
    topics.forEach(
        (name, settings) -> {
          Cluster cluster =
              clusters.computeIfAbsent(settings.cluster(), same -> new Cluster(settings));
          var admin = new TopicAdmin(name, settings, cluster);
          for (String topic : List.of(name, DeadLetterRecord.topicFor(name))) {
            admins.put(topic, admin);
            senders.put(topic, new RecordSender(admin, topic));
            statuses.put(topic, new StatusService(admin, topic));
          }
        });
  }

  @Override
  public void send(String topic, Batch.Entry event, TopicBackend.Outcome outcome) {
    Objects.requireNonNull(senders.get(topic)).send(event, outcome);
  }

  @Override
  public void join(String topic, SubscriptionMember.Options options, MemberHost host) {
    TopicAdmin admin = adminOf(topic);
    startReader(admin, new KafkaMember(admin, topic, options, host, self, dataCentre)::run);
  }

  @Override
  public TopicBackend.Reader replay(String topic, StartPoint start, boolean follows) {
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
            case OPEN -> subscription.open(request.subjects(), request.start());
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
      String topic, String name, Function<Subscription, R> request) {
    return call(
        topic,
        admin -> {
          TopicInfo info = admin.require(topic);
          try (var log = new ControlLog(admin, topic)) {
            return request.apply(new Subscription(admin, log, info, name));
          }
        });
  }

  @Override
  public CompletionStage<KafkaReport> inspect(String topic) {
    return Objects.requireNonNull(statuses.get(topic)).request();
  }

  @Override
  public CompletionStage<TopicSpec> declare(String topic, TopicSpec spec) {
    return call(topic, admin -> admin.declare(spec));
  }

  @Override
  public CompletionStage<Optional<TopicSpec>> find(String topic) {
    return call(topic, admin -> admin.find(topic).map(TopicInfo::spec));
  }

  @Override
  public CompletionStage<TopicSpec> alter(String topic, UnaryOperator<TopicSpec> change) {
    return call(topic, admin -> admin.alter(change));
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
    return Objects.requireNonNull(admins.get(topic));
  }

  @Override
  public void close() {
    clusters.values().forEach(Cluster::close);
  }
}
