package io.kaiku.examples;

import io.kaiku.streams.topic.TopicManager;

/** Violates a rule on purpose: another module uses an internal type of streams-api. */
class ExampleUsingInternals {
  TopicManager topics(TopicManager topics) {
    return topics;
  }
}
