package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.SubjectIndex;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Finds the subscriptions of the clients by subject, and sends messages to them. */
final class Subscribers {
  /** The tokens in all patterns. Each can be a node of the index, which takes about 300 bytes. */
  static final int MAX_TOKENS = 262_144;

  final SubjectIndex<Subscriber> index = new SubjectIndex<>();

  /** Rises with each change of the subscriptions to topics. */
  long revision;

  private final Context context;

  Subscribers(Context context) {
    this.context = context;
  }

  /**
   * Returns the subscriptions that match a subject within its topic, also those that are leaving.
   */
  List<Subscriber> matching(String subject) {
    String topic = context.names.addressOf(subject).topic();
    List<Subscriber> found = index.match(subject);
    found.removeIf(subscriber -> !subscriber.address.topic().equals(topic));
    return found;
  }

  /** Returns one client's subscriptions of a subject. */
  List<Subscriber> of(Client client, String subject) {
    List<Subscriber> found = index.match(subject);
    found.removeIf(subscriber -> !subscriber.client.equals(client) || subscriber.isLeaving);
    return found;
  }

  /** Returns the subscriptions outside queue groups that get the events on a subject. */
  List<Subscriber> ofEvents(String subject) {
    List<Subscriber> found = matching(subject);
    found.removeIf(one -> !one.getsEvents || one.isQueued() || one.isLeaving);
    return found;
  }

  List<Subscriber> respondersOf(String subject) {
    var serving = new Permission(Right.SERVE, subject);
    List<Subscriber> found = matching(subject);
    found.removeIf(subscriber -> !subscriber.client.may(serving));
    return found;
  }

  /**
   * Sends a message to each subscriber outside queue groups, and to one of each group.
   *
   * @param service the sender's service, or null if the gateway has created the reply subject. A
   *     subscriber of another service gets a sealed reply subject, because the sender could
   *     otherwise make it publish to any subject.
   * @return the groups that have received it, where the empty name stands for other subscribers
   */
  Set<String> deliver(
      List<Subscriber> subscribers,
      Command.Publish message,
      HeaderBlock headers,
      @Nullable String service) {
    Bytes encoded = headers.encode();
    Predicate<Subscriber> send =
        subscriber -> {
          String reply =
              service != null
                      && !message.reply().isEmpty()
                      && !subscriber.client.service().equals(service)
                  ? context.tokens.seal(new ReplyTokens.Inbox(service, message.reply()))
                  : message.reply();
          return subscriber.send(
              new ClientMessage(message.subject(), reply, encoded, message.payload()));
        };
    Set<String> taken = new HashSet<>();
    Map<String, List<Subscriber>> groups = new HashMap<>();
    for (Subscriber subscriber : subscribers) {
      if (subscriber.isQueued()) {
        groups
            .computeIfAbsent(subscriber.interest.queue(), same -> new ArrayList<>())
            .add(subscriber);
      } else if (send.test(subscriber)) {
        taken.add("");
      }
    }
    groups.forEach(
        (queue, members) -> {
          if (Subscriber.offerToOne(members, send)) {
            taken.add(queue);
          }
        });
    return taken;
  }

  /** Sends a message of the gateway to a client's subscriptions of its subject. */
  void reply(Client client, ClientMessage message) {
    of(client, message.subject()).forEach(subscriber -> subscriber.send(message));
  }

  /** Reports that a request has reached no responder, if the client has asked for that. */
  void replyNoResponders(Client client, String inbox) {
    if (client.session.options().wantsNoResponders() && !inbox.isEmpty()) {
      reply(client, ClientMessage.of(inbox, HeaderBlock.ofStatus("503")));
    }
  }
}
