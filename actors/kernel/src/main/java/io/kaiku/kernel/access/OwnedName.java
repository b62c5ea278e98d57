package io.kaiku.kernel.access;

import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The name of something that one peer at a time owns. Its leases are those of a subscription, on a
 * topic that all owners with the same keepers share and that has no events.
 *
 * @param name for {@link Kind#ENTITIES}, the name of a service, a slash and its major version
 */
public record OwnedName(Kind kind, String name) {
  /** The topic of keepers that are in several data centres, or in none. */
  public static final String TOPIC = "kaiku.owners";

  private static final String SITE_PREFIX = TOPIC + ".";

  /** What is owned. */
  public enum Kind {
    LEADER,
    KEYS,
    ENTITIES,
    TIMERS,
    /** Has no leases. It names the right to be listed among the replicas of a name. */
    REPLICAS;

    /** Returns the word that begins its subscriptions. */
    public String keyword() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Returns the topic of the keepers whose only data centre is a site, which may be empty. */
  public static String topicOf(String site) {
    return site.isEmpty() ? TOPIC : SITE_PREFIX + site;
  }

  /** Returns the site of an owners' topic, or null for any other topic. */
  public static @Nullable String siteOf(String topic) {
    return topic.startsWith(SITE_PREFIX)
        ? topic.substring(SITE_PREFIX.length())
        : topic.equals(TOPIC) ? "" : null;
  }

  /** Returns what a subscription of an owners' topic stands for, or null. */
  public static @Nullable OwnedName parse(String subscription) {
    for (Kind kind : Kind.values()) {
      if (subscription.startsWith(kind.keyword() + "/")) {
        return new OwnedName(kind, subscription.substring(kind.keyword().length() + 1));
      }
    }
    return null;
  }

  public String subscription() {
    return kind.keyword() + "/" + name;
  }

  /** Returns the permissions for other work that together include this, if there are any. */
  List<Permission> includedIn() {
    String target =
        kind == Kind.ENTITIES ? name.substring(0, Math.max(0, name.lastIndexOf('/'))) : name;
    // An empty target would match a grant for any name.
    return target.isEmpty()
        ? List.of()
        : switch (kind) {
          case LEADER, KEYS -> List.of();
          case ENTITIES, REPLICAS -> List.of(new Permission(Right.SERVE, target));
          case TIMERS ->
              List.of(new Permission(Right.CONSUME, target), new Permission(Right.PUBLISH, target));
        };
  }

  /** Returns whether a service needs no grant for it, because it bears the service's short name. */
  boolean belongsTo(String service) {
    return kind != Kind.ENTITIES
        && kind != Kind.TIMERS
        && (name.equals(service) || name.startsWith(service + "."));
  }
}
