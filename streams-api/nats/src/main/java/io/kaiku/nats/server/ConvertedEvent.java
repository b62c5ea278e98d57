package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.bus.Message;

/** A live event in the form in which clients get it. */
record ConvertedEvent(ClientMessage message, HeaderBlock headers) {

  static ConvertedEvent of(Message<Bytes> event) {
    return of(subjectOf(event), HeaderMapping.of(event).toBlock(event.service()), event.value());
  }

  static ConvertedEvent of(String subject, HeaderBlock headers, Bytes payload) {
    return new ConvertedEvent(new ClientMessage(subject, "", headers.encode(), payload), headers);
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
        new ClientMessage(message.subject(), "", message.headers(), payload), headers);
  }

  /** Sends it, and returns false if the subscriber takes no more. */
  boolean sendTo(Subscriber subscriber) {
    return subscriber.sendEvent(message, headers);
  }
}
