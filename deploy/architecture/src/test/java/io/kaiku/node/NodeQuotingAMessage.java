package io.kaiku.node;

import java.io.IOException;

/** Violates a rule on purpose: the message may be null or only a path. */
class NodeQuotingAMessage {
  String describe(IOException failure) {
    return "cannot read: " + failure.getMessage();
  }
}
