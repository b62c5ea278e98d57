package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the site whose keepers a client uses: its own site, or the home site of a table to which
 * it writes.
 */
final class SiteChoice {
  private final ClientConfig config;
  private final boolean writes;
  private final Predicate<Manifest> replaces;

  /** The seeds that keep the topic for other sites, and the sites that they have last named. */
  private final Set<PeerId> elsewhere = new HashSet<>();

  /** The home site of a table to which it writes, or an empty string. */
  private String home = "";

  private List<String> sites = List.of();

  /**
   * Creates the choice of one client.
   *
   * @param replaces returns whether the client's keepers have replaced its topic with that of a
   *     manifest
   */
  SiteChoice(ClientConfig config, boolean writes, Predicate<Manifest> replaces) {
    this.config = config;
    this.writes = writes;
    this.replaces = replaces;
  }

  /**
   * Returns the seeds with the keepers of the home site, and forgets the peers that are neither.
   */
  List<PeerId> updateSeeds() {
    List<PeerId> seeds = config.seeds().get();
    if (!home.isEmpty()) {
      seeds =
          Stream.concat(seeds.stream(), config.trust().unlistedKeepersIn(home).stream())
              .distinct()
              .toList();
    }
    elsewhere.retainAll(seeds);
    return seeds;
  }

  boolean isElsewhere(PeerId seed) {
    return elsewhere.contains(seed);
  }

  /** Returns whether the home of a table may have moved away from the keepers in use. */
  boolean mayHaveMoved(Collection<PeerId> keepers) {
    return !home.isEmpty() && !Collections.disjoint(elsewhere, keepers);
  }

  /** Returns whether a seed has said that the topic is replicated to the client's site. */
  boolean isReplicatedHere() {
    return !elsewhere.isEmpty() && sites.contains(config.siteAmong(sites));
  }

  /** Returns whether a writer must move to the site of an offered manifest. */
  boolean movesTo(Manifest offered, Manifest manifest) {
    return writes && succeeds(offered, manifest);
  }

  /** Removes the manifest of another site, whose topic has other offsets and subscriptions. */
  Description ownPartOf(
      PeerId from, boolean isSeed, Description response, @Nullable Manifest manifest) {
    Manifest offered = response.manifest();
    if (offered == null || !isOtherSite(offered, manifest) || !isSeed) {
      elsewhere.remove(from);
      return response;
    }
    elsewhere.add(from);
    sites = offered.site().all();
    return Description.ofRefusal(
        response.client(),
        response.sentMs(),
        response.clockMs(),
        response.store(),
        Refusal.OTHER_SITE);
  }

  /**
   * Returns whether a manifest belongs to another site than the one to use, given the present
   * manifest. A client stays with its keepers when their topic gets sites, because a move breaks
   * its order.
   */
  boolean isOtherSite(Manifest offered, @Nullable Manifest manifest) {
    TableRules table = offered.table();
    if (writes && table != null && offered.site().isReplicated() && !table.home().isEmpty()) {
      if (offered.site().isRemoved() || (manifest != null && succeeds(manifest, offered))) {
        return true;
      }
      home = table.home();
      return !table.isWrittenIn(offered.site());
    }
    if (manifest != null && manifest.topicId() == offered.topicId()) {
      return false;
    }
    if (!offered.site().isReplicated()) { // A site has lost its sites, as with an old backup.
      return manifest != null
          && manifest.site().isReplicated()
          && !offered.siteName().equals(manifest.siteName())
          && !replaces.test(offered);
    }
    String used = manifest == null ? "" : manifest.siteName();
    return !offered
        .site()
        .name()
        .equals(used.isEmpty() ? config.siteAmong(offered.site().all()) : used);
  }

  /**
   * Returns whether a site is the home of a table, and has removed the site of another manifest.
   */
  private static boolean succeeds(Manifest later, Manifest earlier) {
    TableRules table = later.table();
    return table != null
        && table.home().equals(later.site().name())
        && later.site().refusal() == null
        && earlier.site().isReplicated()
        && later.site().isSameTopic(earlier.site())
        && !later.site().all().contains(earlier.site().name());
  }

  /** New keepers of a site first import its earlier events, so a client need not wait for them. */
  static boolean isRebuiltSite(Manifest other, @Nullable Manifest manifest) {
    return manifest != null
        && other.site().isReplicated()
        && other.site().name().equals(manifest.site().name())
        && other.site().isSameTopic(manifest.site());
  }

  /** Returns why the client has found keepers only in other sites, or null. */
  @Nullable String explain() {
    if (elsewhere.isEmpty()) {
      return null;
    }
    if (!home.isEmpty()) {
      return "no keeper of "
          + home
          + " responds, which is the home site of the table and takes its writes";
    }
    String site = config.siteAmong(sites);
    return sites.contains(site)
        ? "no keeper of the site "
            + site
            + " responds with the topic, and those of its other sites are not used"
        : "the topic is kept in the sites "
            + String.join(", ", sites)
            + ", but this peer is in "
            + (site.isEmpty() ? "no data centre" : site)
            + "; make one of them its data centre, or name it in kaiku.durable.site";
  }
}
