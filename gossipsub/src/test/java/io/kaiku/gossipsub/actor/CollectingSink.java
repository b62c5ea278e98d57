package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A sink that records the messages of a topic. */
final class CollectingSink implements PubSub.Sink {
  private final List<Delivered> messages = new CopyOnWriteArrayList<>();
  private final boolean includeLocal;
  private volatile boolean complete;

  private CollectingSink(boolean includeLocal) {
    this.includeLocal = includeLocal;
  }

  /** Returns a sink that ignores locally published messages. */
  static CollectingSink ofOthers() {
    return new CollectingSink(false);
  }

  /** Returns a sink that records all messages. */
  static CollectingSink ofAll() {
    return new CollectingSink(true);
  }

  List<Delivered> messages() {
    return List.copyOf(messages);
  }

  /** Returns the payloads as text. */
  List<String> texts() {
    return messages.stream().map(delivered -> delivered.message().data().utf8()).toList();
  }

  boolean isComplete() {
    return complete;
  }

  @Override
  public long deliver(Delivered message, boolean local, long nowMs) {
    if (includeLocal || !local) {
      messages.add(message);
    }
    return 0;
  }

  @Override
  public void missed(long count) {}

  @Override
  public void complete() {
    complete = true;
  }
}
