package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Session;
import io.kaiku.nats.core.TopicNames;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** One subscription of a client, with what it may receive. */
final class Subscriber {
  final Client client;
  final Session.Interest interest;
  final TopicNames.Address address;

  /** Whether it gets the events of its topic. One without that right gets only requests. */
  boolean getsEvents;

  /** Whether other gateways know of it. */
  boolean isAnnounced;

  /** The subjects on which the gateway serves the requests of other peers for it. */
  List<String> served = List.of();

  /** Whether its client has ended it. It then gets only messages that no other subscriber can. */
  boolean isLeaving;

  /** The events that its topic has missed since its last message. */
  long missed;

  Subscriber(Client client, Session.Interest interest, TopicNames.Address address) {
    this.client = client;
    this.interest = interest;
    this.address = address;
  }

  boolean isQueued() {
    return !interest.queue().isEmpty();
  }

  /** Returns the permission that it needs for events. */
  Permission permission() {
    return isQueued()
        ? Permission.consume(address.topic(), interest.queue())
        : new Permission(Right.SUBSCRIBE, address.topic());
  }

  /** Ends it, and reports that to its client. */
  void refuse(@Nullable String reason) {
    client.context.report(
        "subscription.refused",
        1,
        () ->
            "refused the subscription of " + client + " to " + interest.pattern() + ": " + reason);
    client.session.refuse(interest, String.valueOf(reason));
  }

  /** Sends a message, and returns false if it takes no more. */
  boolean send(ClientMessage message) {
    return client.send(interest, message);
  }

  /**
   * Sends an event, with the number of those that were missed before it.
   *
   * @param headers those of the message
   */
  boolean sendEvent(ClientMessage message, HeaderBlock headers) {
    long gap = missed;
    missed = 0;
    return send(
        gap == 0
            ? message
            : new ClientMessage(
                message.subject(),
                message.reply(),
                HeaderMapping.withMissed(headers, gap).encode(),
                message.payload()));
  }

  /**
   * Offers a message to the members of a queue group, until one takes it. Those that are neither
   * leaving nor behind come first, in random order.
   */
  static boolean offerToOne(List<Subscriber> members, Predicate<Subscriber> offer) {
    List<Subscriber> order = new ArrayList<>(members);
    Collections.shuffle(order, ThreadLocalRandom.current());
    order.sort(
        Comparator.<Subscriber, Boolean>comparing(member -> member.isLeaving)
            .thenComparing(member -> member.client.link.isBusy()));
    return order.stream().anyMatch(offer);
  }
}
