package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.HeaderBlock;
import java.util.function.Consumer;

/** The flow control of a push consumer. */
final class FlowWindow {
  static final String PREFIX = "$JS.FC.";

  /** The bytes after which it asks its client to confirm. It stops at twice that. */
  private static final int WINDOW_BYTES = 1 << 20;

  private final String prefix;
  private long unconfirmedBytes;
  private long requests;

  /** The subject of the request that awaits its reply, or empty. */
  private String awaited = "";

  FlowWindow(String stream, String consumer) {
    this.prefix = PREFIX + stream + "." + consumer + ".";
  }

  void onSent(String inbox, int size, Consumer<ClientMessage> sender) {
    unconfirmedBytes += size;
    if (unconfirmedBytes >= WINDOW_BYTES && awaited.isEmpty()) {
      unconfirmedBytes = 0;
      awaited = prefix + ++requests;
      Bytes status = HeaderBlock.ofStatus("100 FlowControl Request").encode();
      sender.accept(new ClientMessage(inbox, awaited, status, Bytes.EMPTY));
    }
  }

  void onReply(String subject) {
    awaited = subject.equals(awaited) ? "" : awaited;
  }

  /** Starts anew, because a new subscriber has not seen the request. */
  void reset() {
    unconfirmedBytes = 0;
    awaited = "";
  }

  boolean isStalled() {
    return !awaited.isEmpty() && unconfirmedBytes >= WINDOW_BYTES;
  }

  /** Adds the request to a heartbeat while the consumer waits for it. */
  HeaderBlock addTo(HeaderBlock heartbeat) {
    return isStalled() ? heartbeat.with("Nats-Consumer-Stalled", awaited) : heartbeat;
  }
}
