package io.kaiku.node;

import org.apache.ratis.protocol.RaftClientRequest;

/** Violates two rules on purpose: Ratis outside keeper groups, and a read through it. */
class NodeReadingThroughRatis {
  RaftClientRequest.Type read() {
    return RaftClientRequest.readRequestType();
  }
}
