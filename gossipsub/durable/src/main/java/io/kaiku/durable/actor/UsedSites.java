package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Chooses the site whose keepers this peer uses for a replicated topic. A running peer stays with
 * the keepers that it has used before the topic got sites. Its publishers would otherwise overtake
 * their own events, and its dead letters would go to another site than their subscription.
 * Thread-safe.
 */
final class UsedSites {
  private static final int MAX_TOPICS = 16_384;

  private final String own;

  /** The other sites that publishers and consumers have used, by topic. */
  private final Map<String, String> used = new ConcurrentHashMap<>();

  UsedSites(String configured, String dataCentre) {
    this.own = configured.isEmpty() ? dataCentre : configured;
  }

  /** Returns the site to use if a topic has these. */
  String siteAmong(String topic, List<String> sites) {
    String earlier = used.get(DeadLetterRecord.originOf(topic));
    return earlier != null && sites.contains(earlier) ? earlier : own;
  }

  /** Takes note of the keepers that a publisher or a consumer uses. */
  void onManifest(String topic, Manifest manifest, Tools tools) {
    String site = manifest.siteName();
    String name = DeadLetterRecord.originOf(topic);
    if (site.isEmpty() || site.equals(own) || !manifest.isOrdered()) {
      used.remove(name);
      return;
    }
    if (used.size() < MAX_TOPICS) {
      used.put(name, site);
    }
    if (manifest.site().isReplicated()) {
      tools
          .log()
          .warn(
              "site.other",
              manifest.keepers().firstEntry().getKey(),
              () ->
                  "the topic "
                      + name
                      + " has become replicated, but this peer goes on using the site "
                      + site
                      + (manifest.site().all().contains(own)
                          ? "; restart it to use " + own
                          : "; set kaiku.durable.site before its next start"));
    }
  }
}
