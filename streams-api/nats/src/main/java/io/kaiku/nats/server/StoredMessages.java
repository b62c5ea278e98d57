package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;

/** Gets single messages of a stream or a bucket. Its methods block. */
record StoredMessages(StreamApi streams, BucketApi buckets) {
  ObjectNode get(Client client, String stream, ObjectNode request) {
    Message<Bytes> event = read(client, stream, request);
    ClientMessage message = ConvertedEvent.of(event).message();
    ObjectNode response = Json.object();
    ObjectNode found =
        response
            .putObject("message")
            .put("subject", message.subject())
            .put("seq", event.offset())
            .put("time", timeOf(event));
    if (!message.headers().isEmpty()) {
      found.put("hdrs", Base64.getEncoder().encodeToString(message.headers().toArray()));
    }
    if (!message.payload().isEmpty()) {
      found.put("data", Base64.getEncoder().encodeToString(message.payload().toArray()));
    }
    return response;
  }

  /** Its errors are statuses, because a client would mistake a JSON body for a stored message. */
  ClientMessage getDirectly(Client client, String[] subject, Command.Publish request) {
    try {
      StreamApi.refuseObjectStore(subject[4]);
      if (!streams.known(subject[4]).allowsDirectGet()) {
        return ClientMessage.of(request.reply(), HeaderBlock.ofStatus("503"));
      }
      ObjectNode options = Json.parse(request.payload());
      if (subject.length > 5) {
        options.put(
            "last_by_subj", String.join(".", Arrays.copyOfRange(subject, 5, subject.length)));
      }
      Message<Bytes> event = read(client, subject[4], options);
      ConvertedEvent converted = ConvertedEvent.of(event);
      HeaderBlock headers =
          new HeaderBlock("", converted.headers().fields())
              .with("Nats-Stream", subject[4])
              .with("Nats-Subject", converted.message().subject())
              .with("Nats-Sequence", event.offset())
              .with("Nats-Time-Stamp", timeOf(event));
      return new ClientMessage(request.reply(), "", headers.encode(), event.value());
    } catch (RuntimeException e) {
      ApiError error = ApiError.of(e);
      String status = error.isNotFound() ? "404 Message Not Found" : "501 " + error.getMessage();
      return ClientMessage.of(request.reply(), HeaderBlock.ofStatus(status));
    }
  }

  private static String timeOf(Message<Bytes> event) {
    return event.publishedAt().orElse(Instant.EPOCH).toString();
  }

  private Message<Bytes> read(Client client, String stream, ObjectNode request) {
    StreamConfig found = streams.known(stream);
    String topic = found.topic;
    client.require(new Permission(Right.SUBSCRIBE, topic));
    if (found.isBucket()) {
      return buckets.get(found, request).orElseThrow(StoredMessages::absent);
    }
    long sequence = Json.positive(ApiFields.GET.check(request), "seq");
    if (sequence == 0) {
      throw ApiError.invalid("bad request");
    }
    DurableTopic<Bytes> log = streams.durable(topic);
    if (sequence <= found.purged() || sequence > streams.sequencesOf(found).last()) {
      throw absent();
    }
    return MessageSearch.find(log, sequence, event -> true)
        .filter(event -> event.offset() == sequence)
        .orElseThrow(StoredMessages::absent);
  }

  private static ApiError absent() {
    return new ApiError(404, 10_037, "no message found");
  }
}
