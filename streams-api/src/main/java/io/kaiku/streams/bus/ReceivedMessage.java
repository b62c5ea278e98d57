package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.observe.RunningOperation;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of {@link Message}.
 *
 * @param event the part that {@link EventTopic#subscribe} delivers
 * @param position the event in its stream; null if it is not numbered
 * @param plainId the ID of an event that is not numbered
 * @param turn null for a first attempt without a fencing token
 * @param operation has the context of the trace
 */
record ReceivedMessage<T>(
    Event<T> event,
    EventAttributes attributes,
    @Nullable NumberedEvent position,
    Bytes plainId,
    long offset,
    String service,
    String site,
    @Nullable Turn turn,
    RunningOperation operation)
    implements Message<T> {

  ReceivedMessage(
      Event<T> event,
      EventAttributes attributes,
      @Nullable NumberedEvent position,
      Bytes plainId,
      long offset,
      String service,
      @Nullable Turn turn) {
    this(event, attributes, position, plainId, offset, service, "", turn, RunningOperation.NONE);
  }

  /** One call of a handler for the event. */
  record Turn(int attempt, long token) {}

  /** Takes the place of the value of a tombstone that the codec cannot decode. */
  record NoValue(KaikuException cause) {}

  /** Returns the message for a decoded element of a live subscription. */
  static <T> Message<T> of(
      EventDecoder<T> decoder,
      Event<T> event,
      EventAttributes attributes,
      Element source,
      @Nullable Turn turn) {
    if (source instanceof Element.Plain plain) {
      String service = decoder.serviceOf(plain.author(), event.from(), attributes);
      return new ReceivedMessage<>(event, attributes, null, plain.id(), 0, service, turn);
    }
    var position = (NumberedEvent) source;
    String service = decoder.serviceOf(position, event.from(), attributes);
    return new ReceivedMessage<>(event, attributes, position, Bytes.EMPTY, 0, service, turn);
  }

  Message<T> within(RunningOperation processing) {
    return new ReceivedMessage<>(
        event, attributes, position, plainId, offset, service, site, turn, processing);
  }

  @Override
  public <R> R inContext(Supplier<R> work) {
    Registration scope = operation.enterAlone();
    try (scope) {
      return work.get();
    }
  }

  @Override
  public T value() {
    if (event.value() instanceof NoValue(KaikuException cause)) {
      throw cause;
    }
    return event.value();
  }

  @Override
  public boolean isTombstone() {
    return position != null && TopicSpec.isTombstone(attributes, position.payload());
  }

  @Override
  public String topic() {
    return event.topic();
  }

  @Override
  public String from() {
    return event.from();
  }

  @Override
  public String dataCentre() {
    return event.dataCentre();
  }

  @Override
  public Bytes id() {
    return position == null ? plainId : position.id();
  }

  @Override
  public String key() {
    return attributes.key();
  }

  @Override
  public String subject() {
    return attributes.subject();
  }

  @Override
  public Map<String, String> headers() {
    return attributes.headers();
  }

  @Override
  public boolean ordered() {
    return position != null;
  }

  @Override
  public String epoch() {
    return position == null ? "" : position.origin().stream().epoch().hex();
  }

  @Override
  public long sequence() {
    return position == null ? 0 : position.origin().first() + position.index();
  }

  @Override
  public Optional<Version> version() {
    return Optional.ofNullable(position)
        .flatMap(at -> Optional.ofNullable(at.origin().version()).map(one -> one.plus(at.index())))
        .map(Version::new);
  }

  @Override
  public Optional<Instant> publishedAt() {
    return Optional.ofNullable(position)
        .map(at -> Instant.ofEpochMilli(at.origin().publishedAtMs()));
  }

  @Override
  public Instant receivedAt() {
    return event.receivedAt();
  }

  @Override
  public long missed() {
    return event.missed();
  }

  @Override
  public int attempt() {
    return turn == null ? 1 : turn.attempt;
  }

  @Override
  public long token() {
    return turn == null ? 0 : turn.token;
  }

  /** Omits the values of the headers, which may be secret. */
  @Override
  public String toString() {
    return "Message(topic="
        + topic()
        + ", from="
        + from()
        + ", sequence="
        + sequence()
        + (offset == 0 ? "" : ", offset=" + offset)
        + ", key="
        + key()
        + ", subject="
        + subject()
        + (isTombstone() ? ", tombstone" : ", value=" + value())
        + ")";
  }
}
