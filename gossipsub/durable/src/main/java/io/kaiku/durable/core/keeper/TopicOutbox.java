package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;

/** Adds the name of a topic to the effects of its keeper. */
record TopicOutbox(String topic, Outbox<Envelope, KeeperTimer, TaggedEvent> host) {
  void send(PeerId to, DurableMessage message) {
    host.send(to, new Envelope(topic, message));
  }

  void dial(PeerId peer) {
    host.dial(peer);
  }

  void emit(KeeperEvent event) {
    host.emit(new TaggedEvent(topic, event));
  }

  void emitFull(StoreException.Full cause) {
    emit(new KeeperEvent.Full(String.valueOf(cause.getMessage())));
  }

  void after(long delayMs, KeeperTimer.Kind kind) {
    host.after(delayMs, new KeeperTimer(topic, kind));
  }
}
