package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.proto.Wire;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Function;

/**
 * Gives all messages of a push consumer without a {@code deliver_group} to its subscribers at all
 * gateways. Those gateways share the subscription, so each sends copies of its deliveries to the
 * others, which return the acknowledgements of their clients.
 */
final class PushCopies {
  /** The consumers that another gateway can announce. */
  private static final int MAX_CONSUMERS = 16_384;

  /** The acknowledgement of an older copy is treated as a late one. */
  private static final int MAX_COPIES = 16_384;

  private final Context context;
  private final Links links;
  private final RequestRouter requests;
  private final Topics topics;
  private final RunningConsumers running;
  private final Set<ConsumerKey> own = new HashSet<>();
  private final Map<GatewayLink, Set<ConsumerKey>> remote = new HashMap<>();

  /** The gateway of each recent copy, by the subject of its acknowledgement. */
  private final SequencedMap<String, Origin> origins = new LinkedHashMap<>();

  private record Origin(String link, ConsumerKey key) {}

  PushCopies(
      Context context,
      Links links,
      RequestRouter requests,
      Topics topics,
      RunningConsumers running) {
    this.context = context;
    this.links = links;
    this.requests = requests;
    this.topics = topics;
    this.running = running;
  }

  /** Notifies the other gateways if a consumer has got its first subscriber, or lost its last. */
  void setSubscribers(ConsumerKey key, List<Subscriber> subscribers) {
    if (subscribers.isEmpty() ? own.remove(key) : own.add(key)) {
      for (GatewayLink link : links.called()) {
        send(link, key, Wire.Push.newBuilder().setSubscribed(!subscribers.isEmpty()));
        subscribers.forEach(subscriber -> subscriber.client.confirmAfter(link.sync()));
      }
    }
  }

  void onCalled(GatewayLink link) {
    own.forEach(key -> send(link, key, Wire.Push.newBuilder().setSubscribed(true)));
  }

  void onClosed(GatewayLink link) {
    remote.remove(link);
  }

  private static void send(GatewayLink link, ConsumerKey key, Wire.Push.Builder push) {
    link.send(
        Wire.Frame.newBuilder().setPush(push.setTopic(key.topic()).setSubscription(key.name())));
  }

  private List<GatewayLink> receiversOf(ConsumerKey key) {
    return remote.entrySet().stream()
        .filter(entry -> entry.getValue().contains(key))
        .map(Map.Entry::getKey)
        .filter(link -> context.access.allowsGateway(link.peer, key.permission()))
        .toList();
  }

  /** Returns whether a consumer must wait for another gateway, which still responds. */
  boolean isBusy(ConsumerKey key) {
    return receiversOf(key).stream().anyMatch(link -> link.isBusy() && !link.isSilent());
  }

  void onDelivered(ConsumerKey key, ClientMessage message) {
    for (GatewayLink link : receiversOf(key)) {
      send(
          link,
          key,
          Wire.Push.newBuilder()
              .setCopy(
                  Wire.Message.newBuilder()
                      .setSubject(message.subject())
                      .setReply(message.reply())
                      .setHeaders(ProtoBytes.toByteString(message.headers()))
                      .setPayload(ProtoBytes.toByteString(message.payload()))));
    }
  }

  /**
   * Sends the acknowledgement of a copy to its gateway, and returns whether that is enough. A
   * gateway without subscribers may have released the message, which then arrives here again.
   */
  boolean forward(Client client, Command.Publish acknowledgement) {
    Origin origin = origins.get(acknowledgement.subject());
    GatewayLink link = origin == null ? null : links.get(origin.link);
    if (origin == null || link == null || !client.may(origin.key.permission())) {
      return false;
    }
    send(
        link,
        origin.key,
        Wire.Push.newBuilder()
            .setAcknowledgement(
                requests.toWire(client, acknowledgement.subject(), acknowledgement)));
    return !acknowledgement.reply().isEmpty()
        || receiversOf(origin.key).stream().anyMatch(other -> other.peer.equals(link.peer));
  }

  void onFrame(
      GatewayLink link, Wire.Push push, Function<ConsumerKey, List<Subscriber>> subscribers) {
    var key = ConsumerKey.durable(push.getTopic(), push.getSubscription());
    if (push.hasSubscribed()) {
      onSubscribed(link, key, push.getSubscribed());
    } else if (push.hasCopy() && context.access.allowsGateway(link.peer, key.permission())) {
      onCopy(link, key, push.getCopy(), subscribers.apply(key));
    } else if (push.hasAcknowledgement()
        && context.access.allowsGateway(link.peer, key.permission())) {
      onAcknowledgement(link, key, push.getAcknowledgement());
    }
  }

  private void onSubscribed(GatewayLink link, ConsumerKey key, boolean isSubscribed) {
    Set<ConsumerKey> keys = remote.computeIfAbsent(link, same -> new HashSet<>());
    if (!isSubscribed) {
      keys.remove(key);
    } else if (keys.add(key) && keys.size() > MAX_CONSUMERS) {
      link.fail("it announces too many push consumers");
    }
  }

  private void onCopy(
      GatewayLink link, ConsumerKey key, Wire.Message copy, List<Subscriber> subscribers) {
    AckSubject subject = AckSubject.parse(copy.getReply());
    if (subject == null
        || !own.contains(key)
        || !subject.consumer().equals(ConsumerConfig.nameOf(key.name()))) {
      return;
    }
    if (!mayPublish(link, key.topic())) {
      context.report(
          "copy.refused",
          1,
          () ->
              "the gateway "
                  + link.peer
                  + " may not publish on "
                  + key.topic()
                  + ", so the subscribers of the push consumer "
                  + key.name()
                  + " here do not get its share of the messages");
      return;
    }
    HeaderBlock headers;
    try {
      headers = attributed(link, HeaderBlock.parse(ProtoBytes.fromByteString(copy.getHeaders())));
    } catch (MalformedException e) {
      link.fail("it has sent malformed headers: " + e.getMessage());
      return;
    }
    // Another gateway must not choose the subject on which the subscribers then publish.
    String reply = subject.text();
    origins.putLast(reply, new Origin(link.id, key));
    if (origins.size() > MAX_COPIES) {
      origins.pollFirstEntry();
    }
    var message =
        new ClientMessage(
            copy.getSubject(),
            reply,
            headers.encode(),
            ProtoBytes.fromByteString(copy.getPayload()));
    subscribers.stream().filter(one -> !one.isQueued()).forEach(one -> one.send(message));
    JetStreamConsumer consumer = running.all.get(key);
    if (consumer != null) {
      consumer.onCopy(subject);
    }
  }

  /** A copy has no signature, so its sender must be able to publish such a message anyway. */
  private boolean mayPublish(GatewayLink link, String topic) {
    StreamConfig stream = topics.known(topic);
    List<PeerId> publishers =
        stream == null ? List.of() : stream.entry.spec().access().publishers();
    return (publishers == null || publishers.contains(link.peer))
        && context.access.allowsGateway(link.peer, new Permission(Right.PUBLISH, topic));
  }

  /** Removes a status, and the name of a service that the other gateway cannot vouch for. */
  private HeaderBlock attributed(GatewayLink link, HeaderBlock headers) {
    return new HeaderBlock(
        "",
        headers.fields().stream()
            .filter(
                field ->
                    !field.name().equalsIgnoreCase(HeaderMapping.SERVICE)
                        || context.access.mayActFor(link.peer, field.value()))
            .toList());
  }

  private void onAcknowledgement(GatewayLink link, ConsumerKey key, Wire.Message message) {
    AckSubject subject = AckSubject.parse(message.getSubject());
    JetStreamConsumer consumer = running.all.get(key);
    Bytes payload = ProtoBytes.fromByteString(message.getPayload());
    if (subject == null
        || consumer == null
        || !consumer.settle(subject, JetStreamConsumer.bodyOf(payload))) {
      context.counters.count("acknowledgement.late");
    } else if (!message.getReply().isEmpty()) {
      context.after(
          consumer.commit(),
          (done, failure) -> {
            if (failure == null) {
              link.send(
                  Wire.Frame.newBuilder()
                      .setReply(Wire.Message.newBuilder().setSubject(message.getReply())));
            }
          });
    }
  }
}
