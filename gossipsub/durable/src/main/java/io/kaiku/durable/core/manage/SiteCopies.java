package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.kernel.id.PeerId;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** What the catalogue of each site has under the name of a session's topic. */
final class SiteCopies {
  private final CatalogueSession<?> session;
  private final Map<String, Copy> copies = new TreeMap<>();

  /** The entry of one group, and a member of that group. */
  record Copy(PeerId member, TopicEntry entry) {}

  SiteCopies(CatalogueSession<?> session) {
    this.session = session;
  }

  /**
   * Reads the entry of each group. A peer that has just connected must first discover the sites
   * that the operation needs, and those that the entries name.
   */
  static void read(CatalogueSession<?> session, List<String> needed, Consumer<SiteCopies> next) {
    session.survey.include(needed);
    session.await(
        () ->
            CatalogueOperations.knowsCandidates(session)
                && (knowsGroups(session, needed) || session.isGraceOver()),
        () -> {
          var found = new SiteCopies(session);
          List<GroupStatus> groups =
              CatalogueOperations.catalogues(session).stream()
                  .filter(
                      group ->
                          CatalogueOperations.candidates(session).contains(group)
                              || session.survey.hasTopic(GroupSurvey.authorOf(group)))
                  .toList();
          found.read(groups, () -> found.readNamedSites(needed, next));
        });
  }

  private void readNamedSites(List<String> needed, Consumer<SiteCopies> next) {
    Set<String> all = new TreeSet<>(needed);
    copies.values().forEach(copy -> all.addAll(copy.entry.site().all()));
    if (all.stream().allMatch(site -> has(site) || needed.contains(site))) {
      next.accept(this);
    } else {
      read(session, List.copyOf(all), next);
    }
  }

  private void read(List<GroupStatus> groups, Runnable next) {
    if (groups.isEmpty()) {
      next.run();
      return;
    }
    PeerId member = GroupSurvey.authorOf(groups.getFirst());
    session.askGroup(
        member,
        CatalogueRequest.find(session.topic),
        reply -> {
          Optional<TopicEntry> found = reply.topics().stream().findFirst();
          if (reply.outcome() == Outcome.NOT_FOUND) {
            session.defaults = found.map(TopicEntry::spec);
          } else if (reply.outcome() == Outcome.UNORDERED) {
            SiteOperations.refusePublisherOrder(session);
            return;
          } else if (!session.requireDone(reply)) {
            return;
          } else if (found.isPresent() && found.get().site().isReplicated()) {
            put(found.get().site().name(), member, found.get());
          } else if (found.isPresent()) {
            copies.putIfAbsent(
                GroupSurvey.siteOf(groups.getFirst()), new Copy(member, found.get()));
          }
          read(groups.subList(1, groups.size()), next);
        });
  }

  static boolean knowsGroups(CatalogueSession<?> session, List<String> sites) {
    return sites.stream()
        .noneMatch(site -> CatalogueOperations.candidatesIn(session, site).isEmpty());
  }

  /** Fails the operation unless each site has exactly one group that could create the topic. */
  static boolean requireGroups(CatalogueSession<?> session, List<String> sites) {
    for (String site : sites) {
      List<GroupStatus> groups = CatalogueOperations.candidatesIn(session, site);
      if (groups.isEmpty()) {
        session.fail(
            Outcome.UNAVAILABLE,
            "no keeper or keeper group that lies wholly in the data centre "
                + site
                + " responds and admits the topic "
                + session.topic
                + "; those that respond are in "
                + CatalogueOperations.catalogues(session).stream()
                    .map(GroupSurvey::siteOf)
                    .map(name -> name.isEmpty() ? "several or unnamed data centres" : name)
                    .distinct()
                    .sorted()
                    .toList());
        return false;
      }
      if (groups.size() > 1) {
        session.fail(
            Outcome.REFUSED,
            "the site "
                + site
                + " has several independent keepers that could create the topic "
                + session.topic
                + "; give each its own kaiku.durable.catalogue.prefixes, or make them one group");
        return false;
      }
    }
    return true;
  }

  /**
   * Returns the site whose entry stands for the topic that an operation has found. For an ordinary
   * topic, that is a replicated one which it is to join, if there is any.
   *
   * @param wanted the sites that the topic is to have
   */
  Optional<String> modelOf(TopicEntry found, List<String> wanted) {
    Optional<String> home = best(site -> entryOf(site).id() == found.id());
    return best(site -> {
          TopicSite other = entryOf(site).site();
          return other.isReplicated()
              && (found.site().isReplicated()
                  ? other.isSameTopic(found.site())
                  : (wanted.contains(site) || home.filter(other.all()::contains).isPresent()));
        })
        .or(() -> home);
  }

  /** Returns the client's site if that is active, and otherwise another. */
  Optional<String> best(Predicate<String> among) {
    return sites().stream()
        .filter(among)
        .min(
            Comparator.<String, Boolean>comparing(site -> entryOf(site).site().isRemoved())
                .thenComparing(site -> !session.survey.isOwn(entryOf(site).site())));
  }

  /** Returns the sites that are known to have the same topic as one of them. */
  List<String> sitesWith(String model) {
    TopicSite own = entryOf(model).site();
    return sites().stream()
        .filter(
            site -> {
              TopicSite other = entryOf(site).site();
              return site.equals(model)
                  || (own.isReplicated() && other.isReplicated() && own.isSameTopic(other));
            })
        .toList();
  }

  List<String> sites() {
    return List.copyOf(copies.keySet());
  }

  boolean has(String site) {
    return copies.containsKey(site);
  }

  Copy get(String site) {
    return Objects.requireNonNull(copies.get(site));
  }

  TopicEntry entryOf(String site) {
    return get(site).entry;
  }

  void put(String site, PeerId member, TopicEntry entry) {
    copies.put(site, new Copy(member, entry));
  }
}
