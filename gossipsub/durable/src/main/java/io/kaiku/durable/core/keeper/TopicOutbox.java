package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;

/** Adds the name of a topic to the effects of its keeper. */
record TopicOutbox(String topic, Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> host) {
  void send(PeerId to, DurableMessage message) {
    host.send(to, new Envelope(topic, message));
  }

  void dial(PeerId peer) {
    host.dial(peer);
  }

  void emit(KeeperEvent event) {
    host.emit(new KeeperHost.Event(topic, event));
  }

  void after(long delayMs, Keeper.Timer timer) {
    host.after(delayMs, new KeeperHost.Timer(topic, timer));
  }
}
