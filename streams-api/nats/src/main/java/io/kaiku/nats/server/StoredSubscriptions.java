package io.kaiku.nats.server;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.access.Permission;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads the subscriptions behind consumers from their keepers. Its methods block. */
record StoredSubscriptions(Context context, Topics topics, StreamApi streams) {
  static final int MAX_NAME_CHARS = 128;

  /** The names that both NATS and subscriptions allow. */
  static final Pattern NAME = Pattern.compile("[\\p{L}\\p{N}_:-]{1,128}");

  /** Returns the subscription of a consumer, for a client that may see the status of its stream. */
  StoredConsumer load(Client client, String name, String consumer) {
    StreamConfig stream = streams.known(name);
    streams.requireReader(client, stream.topic);
    if (!NAME.matcher(consumer).matches()) {
      throw ApiError.noConsumer();
    }
    return load(stream, List.of(consumer, Definition.EPHEMERAL_PREFIX + consumer));
  }

  /** Returns a subscription, or throws {@link ApiError} or a failure of the bus. */
  StoredConsumer load(ConsumerKey key) {
    StreamConfig stream = topics.known(key.topic());
    if (stream == null) {
      throw ApiError.noStream();
    }
    return load(stream, List.of(key.name()));
  }

  private StoredConsumer load(StreamConfig stream, List<String> names) {
    Inspection.Reports status = streams.inspect(stream.topic);
    Set<String> reported = SubscriptionState.of(status).keySet();
    // Keepers refuse to look up a name that the gateway could not consume, even an unused one.
    return names.stream()
        .filter(name -> name.length() <= MAX_NAME_CHARS)
        .filter(
            name ->
                reported.contains(name)
                    || (status.reports().size() < status.manifest().keepers().size()
                        && context.access.allowsItself(Permission.consume(stream.topic, name))))
        .flatMap(name -> Stream.ofNullable(findIfAny(stream.topic, name)))
        .findFirst()
        .map(found -> durableOf(stream, found, status))
        .orElseThrow(ApiError::noConsumer);
  }

  /**
   * Returns the configuration of a subscription, or null if it has none that this gateway can run.
   */
  @Nullable ConsumerConfig configOf(ConsumerKey key) {
    Definition found = findIfAny(key.topic(), key.name());
    try {
      return found == null ? null : ConsumerConfig.of(key.topic(), found);
    } catch (ApiError e) {
      return null;
    }
  }

  Map<String, SubscriptionState> statesOf(String topic) {
    return SubscriptionState.of(streams.inspect(topic));
  }

  StoredConsumer durableOf(StreamConfig stream, Definition definition, Inspection.Reports status) {
    SubscriptionState state = SubscriptionState.of(status).get(definition.name());
    Sequences sequences = Sequences.of(status, stream.purged());
    return new StoredConsumer(
        stream,
        streams.durable(stream.topic),
        definition,
        ConsumerConfig.of(stream.topic, definition),
        sequences,
        state == null
            ? 0
            : Math.min(
                state.lag(),
                stream.purged() == 0 && stream.trimming().maxEvents() == 0
                    ? Long.MAX_VALUE
                    : sequences.countAfter(0)),
        Math.max(stream.purged(), state == null ? 0 : state.floor()));
  }

  @Nullable Definition findIfAny(String topic, String name) {
    try {
      return Context.await(
          context.durable.change(
              topic,
              new SubscriptionChange.Request(
                  SubscriptionChange.Kind.FIND, name, List.of(), StartPoint.atTime(0))));
    } catch (DurableFailure e) {
      if (e.kind() == DurableFailure.Kind.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }
}
