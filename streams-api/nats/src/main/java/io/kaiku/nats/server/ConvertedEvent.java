package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.bus.Message;
import java.util.function.Supplier;

/**
 * A live event in the form in which clients get it.
 *
 * @param from the publishing peer, if one of the following values is set
 * @param noEcho the ID of the client that has published it and must not receive it, or empty
 * @param reply the reply subject as the publishing gateway has sealed it, or empty
 */
record ConvertedEvent(
    ClientMessage message, HeaderBlock headers, String from, String noEcho, String reply) {
  static ConvertedEvent of(Message<Bytes> event) {
    return of(
        subjectOf(event), HeaderMapping.of(event), event.service(), event::from, event.value());
  }

  static ConvertedEvent of(
      String subject, HeaderMapping mapping, String service, Supplier<String> from, Bytes payload) {
    HeaderBlock headers =
        mapping.headers().isEmpty() && mapping.key().isEmpty() && service.isEmpty()
            ? HeaderBlock.NONE
            : new HeaderBlock(
                mapping.note(HeaderMapping.STATUS), mapping.toBlock(service).fields());
    String noEcho = mapping.note(HeaderMapping.NO_ECHO);
    String reply = mapping.note(HeaderMapping.REPLY);
    return new ConvertedEvent(
        new ClientMessage(subject, "", headers.encode(), payload),
        headers,
        noEcho.isEmpty() && reply.isEmpty() ? "" : from.get(),
        noEcho,
        reply);
  }

  /**
   * Returns the NATS subject of an event. Only the publisher has validated the event's subject, so
   * an invalid one, which could corrupt the frame, is replaced by the bare topic name.
   */
  static String subjectOf(Message<?> event) {
    String subject = TopicNames.subjectOf(event.topic(), event.subject());
    return Subjects.isLiteral(subject) || Subjects.isLiteral(event.subject())
        ? subject
        : event.topic();
  }

  ConvertedEvent with(Bytes payload) {
    return new ConvertedEvent(
        new ClientMessage(message.subject(), "", message.headers(), payload),
        headers,
        from,
        noEcho,
        reply);
  }

  /** Returns whether a subscriber belongs to its publisher, which has asked for no echo. */
  boolean isEchoFor(Subscriber subscriber) {
    return noEcho.equals(subscriber.client.uniqueId)
        && from.equals(subscriber.client.context.bus.id());
  }
}
