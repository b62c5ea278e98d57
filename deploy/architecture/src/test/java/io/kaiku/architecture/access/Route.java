package io.kaiku.architecture.access;

import java.util.Locale;
import java.util.stream.Stream;

/** A way to reach a topic or a service. Each has its own, with only the list that must stop it. */
enum Route {
  REPAIR(Role.SUBSCRIBERS, false),
  LIVE_PUBLISH(Role.PUBLISHERS, false),
  LIVE_SUBSCRIBE(Role.SUBSCRIBERS, false),
  LIVE_THROUGH_KEEPER(Role.SUBSCRIBERS, true),
  DURABLE_PUBLISH(Role.PUBLISHERS, true),
  DURABLE_CONSUME(Role.SUBSCRIBERS, true),
  DURABLE_MANAGE(Role.SUBSCRIBERS, true),
  REPLAY(Role.SUBSCRIBERS, true),
  DEAD_LETTERS(Role.SUBSCRIBERS, true),
  GROUP_CONSUME(Role.SUBSCRIBERS, false),
  GROUP_TAKE_KEYS(Role.MEMBERS, false),
  UPLINK(Role.PUBLISHERS, false),
  LEAF_PUBLISH(Role.PUBLISHERS, false),
  LEAF_READ(Role.SUBSCRIBERS, true),
  HTTP_PUBLISH(Role.PUBLISHERS, false),
  HTTP_STORE(Role.PUBLISHERS, true),
  HTTP_REPLAY(Role.SUBSCRIBERS, true),
  HTTP_CALL(Role.CALLERS, false),
  NATS_PUBLISH(Role.PUBLISHERS, false),
  NATS_STORE(Role.PUBLISHERS, true),
  NATS_SUBSCRIBE(Role.SUBSCRIBERS, false),
  NATS_CALL(Role.CALLERS, false),
  TRACE(Role.SUBSCRIBERS, false),
  BRIDGE_TO_KAFKA(Role.SUBSCRIBERS, true),
  BRIDGE_FROM_KAFKA(Role.PUBLISHERS, true),
  CALL(Role.CALLERS, false),
  SERVE(Role.SERVERS, false);

  enum Role {
    PUBLISHERS,
    SUBSCRIBERS,
    MEMBERS,
    CALLERS,
    SERVERS
  }

  final Role role;
  private final boolean isKept;

  Route(Role role, boolean isKept) {
    this.role = role;
    this.isKept = isKept;
  }

  boolean isKept() {
    return isKept;
  }

  /** Returns the name of the topic or the service. */
  String target() {
    return name().replace("_", "").toLowerCase(Locale.ROOT);
  }

  /** Returns the keys of its lists. Each visitor joins a group that has the visitor's name. */
  Stream<String> settings() {
    String list = target() + "." + role.name().toLowerCase(Locale.ROOT);
    return switch (role) {
      case PUBLISHERS, SUBSCRIBERS -> Stream.of("streams.topics." + list);
      case CALLERS, SERVERS -> Stream.of("services.access." + list);
      case MEMBERS ->
          Stream.of("member", "outsider").map(group -> "services.groups." + target() + "." + group);
    };
  }
}
