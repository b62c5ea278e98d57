package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import org.jspecify.annotations.Nullable;

/**
 * The name of an ordered consumer, or of a subscription.
 *
 * @param service the only service that knows an ordered consumer; null for a subscription
 */
record ConsumerKey(String topic, String name, @Nullable String service) {
  static ConsumerKey durable(String topic, String name) {
    return new ConsumerKey(topic, name, null);
  }

  Permission permission() {
    return service == null
        ? Permission.consume(topic, name)
        : new Permission(Right.SUBSCRIBE, topic);
  }
}
