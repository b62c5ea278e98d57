package io.kaiku.spring;

import io.kaiku.json.SealedTypes;
import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.AcknowledgingHandler;
import io.kaiku.streams.bus.BatchHandler;
import io.kaiku.streams.bus.JdbcHandler;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.internal.spi.HandlerRole;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * Makes a listener method the handler of one topic. It skips the events of other subtypes, and
 * throws whatever the method throws, so that the bus can retry it. Thread-safe.
 */
final class ListenerAdapter<T>
    implements MessageHandler<T>,
        JdbcHandler<T>,
        BatchHandler<T>,
        AcknowledgingHandler<T>,
        HandlerRole {
  private final Annotated<?> listener;
  private final boolean takesMessages;
  private final Class<?> wanted;

  ListenerAdapter(Annotated<?> listener, ListenerSignature signature) {
    this.listener = listener;
    this.takesMessages = signature.envelope() != ListenerSignature.Envelope.NONE;
    this.wanted = ResolvableType.forType(signature.payload()).toClass();
  }

  @Override
  public String role() {
    return SealedTypes.rootOf(wanted) == wanted ? "" : wanted.getSimpleName();
  }

  @Override
  public boolean skips(Object message) {
    return !isWanted((Message<?>) message);
  }

  @Override
  public void on(Message<T> message) throws Exception {
    if (isWanted(message)) {
      listener.invoke(argumentOf(message));
    }
  }

  @Override
  public void on(Message<T> message, Connection connection) throws Exception {
    on(message);
  }

  @Override
  public void on(List<Message<T>> messages) throws Exception {
    List<Message<T>> batch = messages.stream().filter(this::isWanted).toList();
    if (!batch.isEmpty()) {
      // The method may sort its list, as for a fixed order of row locks.
      List<Object> argument =
          batch.stream().map(this::argumentOf).collect(Collectors.toCollection(ArrayList::new));
      listener.invoke(argument);
    }
  }

  @Override
  public void on(AcknowledgeableMessage<T> message) throws Exception {
    if (isWanted(message)) {
      listener.invoke(message);
    } else {
      message.acknowledge();
    }
  }

  /** The codec of a subtype decodes its whole sealed hierarchy. A tombstone has no type. */
  private boolean isWanted(Message<?> message) {
    return (takesMessages && message.isTombstone())
        || ClassUtils.isAssignableValue(wanted, message.value());
  }

  private Object argumentOf(Message<T> message) {
    return takesMessages ? message : message.value();
  }
}
