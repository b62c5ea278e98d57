package io.kaiku.kademlia.core;

import org.junit.jupiter.api.Tag;

/** Runs the same simulations with more peers, and so with longer lookups. */
@Tag("long")
class LargeKademliaSimTest extends KademliaSimTest {
  @Override
  int size() {
    return 250;
  }
}
