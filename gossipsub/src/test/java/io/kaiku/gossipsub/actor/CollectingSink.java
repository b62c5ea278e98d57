package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Keeps what it is given of a topic. */
final class CollectingSink implements PubSub.Sink {
  private final List<Delivered> messages = new CopyOnWriteArrayList<>();
  private final boolean wantsOwn;
  private volatile boolean complete;

  private CollectingSink(boolean wantsOwn) {
    this.wantsOwn = wantsOwn;
  }

  /** Takes what others publish. */
  static CollectingSink ofOthers() {
    return new CollectingSink(false);
  }

  /** Takes everything. */
  static CollectingSink ofAll() {
    return new CollectingSink(true);
  }

  List<Delivered> messages() {
    return List.copyOf(messages);
  }

  /** The payloads as text. */
  List<String> texts() {
    return messages.stream().map(one -> one.message().data().utf8()).toList();
  }

  boolean isComplete() {
    return complete;
  }

  @Override
  public long deliver(Delivered message, boolean own, long nowMs) {
    if (wantsOwn || !own) {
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
