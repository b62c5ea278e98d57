package io.kaiku.leaf;

/** Violates a rule on purpose: Android has no virtual threads. */
final class LeafWithVirtualThread {
  Thread start(Runnable task) {
    return Thread.ofVirtual().start(task);
  }
}
