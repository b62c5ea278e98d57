package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.Inspection;
import io.kaiku.durable.core.client.Intervention;
import io.kaiku.durable.core.client.KafkaReport;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.SubscriptionMember;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The durable topics of one peer that live on Kafka. Thread-safe. */
public final class KafkaTopics implements TopicBackend {
  private final DurableModule module;
  private final Map<String, KafkaSettings> settings;
  private final PublishWindows windows;
  private final Map<String, KafkaPublisher> publishers = new ConcurrentHashMap<>();
  private final Set<MemberHost> members = ConcurrentHashMap.newKeySet();

  /** Null before the start, after the stop, and if no topic is on Kafka. */
  private volatile KafkaProvider.@Nullable Clients clients;

  KafkaTopics(DurableModule module, Map<String, KafkaSettings> settings, PublishWindows windows) {
    this.module = module;
    this.settings = settings;
    this.windows = windows;
  }

  /** Checks the settings of the clients, or throws {@link IllegalArgumentException}. It blocks. */
  void open(PeerId self) {
    if (settings.isEmpty()) {
      return;
    }
    settings.forEach(
        (topic, own) -> {
          String objection = objectionToLists(topic);
          if (objection != null) {
            throw new IllegalArgumentException(own.path() + " is set, but " + objection);
          }
        });
    clients =
        ServiceLoader.load(KafkaProvider.class, KafkaProvider.class.getClassLoader())
            .findFirst()
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        settings.values().iterator().next().path()
                            + " is set, but the artifact io.kaiku:kaiku-kafka is missing; add it to"
                            + " the dependencies"))
            .open(settings, self, module.dataCentre);
  }

  /** Returns whether a topic is on Kafka. A dead-letter topic is wherever its source topic is. */
  public boolean has(String topic) {
    return !settings.isEmpty() && settings.containsKey(DeadLetterRecord.originOf(topic));
  }

  /** Returns the names of the topics, in their natural order. */
  public Set<String> names() {
    return settings.keySet();
  }

  /** Returns why a topic's live access lists rule out storing it on Kafka, or null. */
  public @Nullable String objectionToLists(String topic) {
    return has(topic) && !module.lists().liveListsOf(topic).equals(TopicAccess.OPEN)
        ? "the topic has a list of publishers or subscribers, which Kafka cannot enforce for the"
            + " stored events"
        : null;
  }

  @Override
  public Publisher publisher(String topic, PubSub pubSub) {
    boolean isLive = !DeadLetterRecord.isDeadLetters(topic) && settingsOf(topic).sendsLiveEvents();
    return publishers.computeIfAbsent(
        topic,
        same ->
            new KafkaPublisher(
                topic,
                clients(),
                windows.of(topic, pubSub.settings()),
                module.publisherMetrics,
                isLive ? pubSub : null));
  }

  @Override
  public synchronized MemberHost join(
      String topic,
      SubscriptionMember.Options options,
      MemberHost.Application application,
      MemberHost.Environment environment) {
    KafkaProvider.Clients open = clients();
    var host = new MemberHost(this, topic, options.name(), application, environment);
    host.observe(() -> {}, () -> members.remove(host));
    members.add(host);
    try {
      open.join(topic, options, host);
    } catch (DurableFailure e) {
      members.remove(host);
      throw e;
    }
    return host;
  }

  @Override
  public Reader replay(String topic, StartPoint start, boolean follows) {
    return clients().replay(topic, start, follows);
  }

  @Override
  public CompletionStage<?> change(String topic, SubscriptionChange.Request request) {
    return clients().change(topic, request);
  }

  @Override
  public CompletionStage<List<InterventionState>> intervene(
      String topic, Intervention.Request request) {
    return clients().intervene(topic, request);
  }

  @Override
  public CompletionStage<KafkaReport> inspect(String topic, Inspection.Request request) {
    if (request.givesUp()) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE,
          "the topic is on Kafka, whose own tools recover a partition that has lost all copies");
    }
    return clients().inspect(topic);
  }

  /** Creates a topic unless it exists, and returns its actual rules. */
  public CompletionStage<TopicSpec> declare(String topic, UnaryOperator<TopicSpec> definition) {
    KafkaSettings own = settingsOf(topic);
    TopicSpec spec = checked(definition.apply(own.defaults()));
    if (own.isCompacted() && !spec.retention().equals(own.defaults().retention())) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, KafkaSettings.COMPACTED);
    }
    return clients().declare(topic, spec);
  }

  public CompletionStage<Optional<TopicSpec>> find(String topic) {
    return clients().find(topic);
  }

  public CompletionStage<TopicSpec> alter(String topic, UnaryOperator<TopicSpec> change) {
    return clients().alter(topic, spec -> checked(change.apply(spec)));
  }

  public CompletionStage<Boolean> delete(String topic) {
    return clients().delete(topic);
  }

  private static TopicSpec checked(TopicSpec spec) {
    String objection = KafkaSettings.objectionTo(spec);
    if (objection != null) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, objection);
    }
    return spec;
  }

  Set<MemberHost> members() {
    return members;
  }

  /** Ends all members and closes the clients. It blocks. Idempotent. */
  void close() {
    KafkaProvider.Clients open;
    synchronized (this) {
      open = clients;
      clients = null;
    }
    members.forEach(MemberHost::abort);
    publishers.values().forEach(KafkaPublisher::close);
    if (open != null) {
      open.close();
    }
  }

  private KafkaSettings settingsOf(String topic) {
    return Objects.requireNonNull(settings.get(DeadLetterRecord.originOf(topic)));
  }

  private KafkaProvider.Clients clients() {
    KafkaProvider.Clients open = clients;
    if (open == null) {
      throw DurableFailure.stopped();
    }
    return open;
  }
}
