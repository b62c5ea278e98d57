package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.streams.CallException;
import io.kaiku.streams.internal.spi.ObservedRequest;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Observes the requests of clients, each until the first message on its reply subject. It holds
 * nothing if the bus has no observer.
 */
final class OpenRequests {
  /** Beyond this many, the oldest counts as unanswered. */
  private static final int MAX_OPEN = 65_536;

  /** The timeout of calls. It is fixed, because the NATS protocol does not carry the client's. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Context context;
  private final SequencedMap<String, Open> byReply = new LinkedHashMap<>();

  private record Open(ObservedRequest operation, long startMs) {}

  OpenRequests(Context context) {
    this.context = context;
  }

  void start(Command.Publish request, HeaderMapping mapping) {
    String topic = context.names.addressOf(request.subject()).topic();
    ObservedRequest operation =
        ObservedRequest.start(context.bus.peer(), topic, request.subject(), mapping.headers());
    if (operation == null) {
      return;
    }
    Open earlier = byReply.remove(request.reply());
    if (earlier != null) {
      earlier.operation.end(null); // The replies on a shared subject cannot be told apart.
    }
    byReply.put(request.reply(), new Open(operation, Context.nowMs()));
    if (byReply.size() > MAX_OPEN) {
      expireOldest();
    }
  }

  /** Returns the headers that carry the context of a request. */
  Map<String, String> contextOf(Command.Publish request) {
    Open open = byReply.get(request.reply());
    return open == null ? Map.of() : open.operation.context();
  }

  /** Ends the request that a message to a client answers, if there is one. */
  void onSent(ClientMessage message) {
    Open open = byReply.isEmpty() ? null : byReply.remove(message.subject());
    if (open != null) {
      open.operation.end(failureIn(message));
    }
  }

  void onNoResponders(String reply) {
    Open open = byReply.remove(reply);
    if (open != null) {
      open.operation.end(new CallException(CallException.Code.UNAVAILABLE, "no responders"));
    }
  }

  void tick(long nowMs) {
    while (!byReply.isEmpty()
        && nowMs - byReply.firstEntry().getValue().startMs > TIMEOUT.toMillis()) {
      expireOldest();
    }
  }

  private void expireOldest() {
    byReply
        .pollFirstEntry()
        .getValue()
        .operation
        .end(new CallException(CallException.Code.DEADLINE_EXCEEDED, "no reply has arrived"));
  }

  private static @Nullable Throwable failureIn(ClientMessage reply) {
    try {
      HeaderBlock headers = HeaderBlock.parse(reply.headers());
      return ServiceErrors.isError(headers) ? ServiceErrors.errorOf(headers) : null;
    } catch (MalformedException e) {
      return e;
    }
  }
}
