package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.manage.CatalogueSession.Operation;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The operations on a replicated topic, which has an entry in the catalogue of each site. Each
 * first reads all entries, and fails without a change if a site that it needs does not respond. It
 * then makes one change after the other, so it can be repeated after any failure. It leaves other
 * topics of the same name alone, unless the caller forces it to join them.
 */
public final class SiteOperations {
  private SiteOperations() {}

  /**
   * Creates the topic in some sites unless it exists. If it does, it is completed in those of its
   * sites that respond and lack it.
   *
   * @param spec computes the topic's properties from the keepers' defaults
   */
  public static Operation<Optional<TopicEntry>> declare(
      Function<Optional<TopicSpec>, TopicSpec> spec, List<String> sites) {
    return session -> {
      session.survey.include(sites);
      CatalogueOperations.locate(
          session,
          (member, found) -> {
            if (found.outcome() == Outcome.UNORDERED) {
              refusePublisherOrder(session);
            } else {
              session.require(
                  found, found.topics().stream().findFirst(), entry -> spread(session, entry));
            }
          },
          () -> create(session, spec, sites));
    };
  }

  /**
   * A peer that has just connected may not have heard of all sites, any of which may have the
   * topic. Peers that create it at the same time all begin with the same site, and take its ID.
   */
  private static void create(
      CatalogueSession<Optional<TopicEntry>> session,
      Function<Optional<TopicSpec>, TopicSpec> spec,
      List<String> sites) {
    Runnable again = () -> declare(spec, sites).begin(session);
    if (!SiteCopies.knowsGroups(session, sites)) {
      session.await(
          () -> SiteCopies.knowsGroups(session, sites) || session.isGraceOver(),
          () -> {
            if (SiteCopies.requireGroups(session, sites)) {
              again.run();
            }
          });
    } else if (SiteCopies.requireGroups(session, sites)) {
      var copies = new SiteCopies(session);
      var steps = new SiteSteps(session, copies, again);
      steps.sharedId = session.client;
      TopicSpec created = spec.apply(session.defaults);
      List<String> sorted = TopicSite.sorted(sites);
      for (String site : sorted) {
        steps.create(site, created, sites);
        steps.adoptIdOf(sorted.getFirst());
      }
      steps.run(() -> session.complete(copies.best(site -> true).map(copies::entryOf)));
    }
  }

  /** It needs no other site, because services declare their topics also during an outage. */
  private static void spread(CatalogueSession<Optional<TopicEntry>> session, TopicEntry entry) {
    // An entry without a version has shortened access lists.
    if (!entry.site().isReplicated() || entry.site().isRemoved() || entry.version() == 0) {
      session.complete(Optional.of(entry));
      return;
    }
    session.survey.include(entry.site().all());
    session.await(
        () -> session.survey.isComplete() || session.isGraceOver(),
        () -> {
          Runnable done = () -> session.complete(Optional.of(entry));
          var steps = new SiteSteps(session, new SiteCopies(session), done);
          steps.ignoresDenial = true;
          steps.sharedId = entry.site().sharedId();
          for (String site : entry.site().others()) {
            List<GroupStatus> groups = CatalogueOperations.candidatesIn(session, site);
            if (groups.size() == 1
                && !session.survey.hasTopic(GroupSurvey.authorOf(groups.getFirst()))) {
              steps.create(site, entry.spec(), entry.site().all());
            }
          }
          steps.run(done);
        });
  }

  /**
   * Creates a replicated topic in all its sites that lack it, and waits until they take events. In
   * contrast to a declaration, it fails unless the topic then works everywhere.
   */
  public static Operation<TopicEntry> complete() {
    return session ->
        CatalogueOperations.locateEntry(
            session,
            (member, found) ->
                read(
                    session,
                    found,
                    List.of(),
                    (copies, model) -> complete(session, copies, model)));
  }

  private static void complete(
      CatalogueSession<TopicEntry> session, SiteCopies copies, String model) {
    TopicEntry entry = copies.entryOf(model);
    List<String> sites = entry.site().all();
    List<String> lacking =
        sites.stream().filter(site -> !copies.sitesWith(model).contains(site)).toList();
    for (String site : lacking) {
      if (copies.has(site)) {
        session.fail(
            Outcome.REFUSED,
            "the site "
                + site
                + " has another topic with the name "
                + session.topic
                + "; set the topic's sites again to join them, or delete it there");
        return;
      }
    }
    if (!lacking.isEmpty() && entry.version() == 0) {
      session.fail(
          Outcome.DENIED,
          "the topic " + session.topic + " is missing in " + lacking + ", and needs a manager");
    } else if (SiteCopies.requireGroups(session, lacking)) {
      var steps = new SiteSteps(session, copies, () -> complete().begin(session));
      steps.sharedId = entry.site().sharedId();
      lacking.forEach(site -> steps.create(site, entry.spec(), sites));
      sites.forEach(steps::awaitActive);
      steps.run(() -> session.complete(copies.entryOf(model)));
    }
  }

  static void refusePublisherOrder(CatalogueSession<?> session) {
    session.fail(
        Outcome.REFUSED,
        "the topic "
            + session.topic
            + " cannot have sites, because it has publisher order; convert it first");
  }

  /** Continues with all entries of the name, and the site whose entry stands for the topic. */
  private static void read(
      CatalogueSession<?> session,
      TopicEntry found,
      List<String> wanted,
      BiConsumer<SiteCopies, String> next) {
    SiteCopies.read(
        session,
        wanted,
        copies ->
            copies
                .modelOf(found, wanted)
                .ifPresentOrElse(
                    model -> next.accept(copies, model),
                    () ->
                        session.fail(
                            Outcome.NOT_FOUND, "the topic " + session.topic + " does not exist")));
  }

  /**
   * Changes a topic in all its sites; see {@link CatalogueOperations#change}. New sites are added
   * first. A site that leaves then takes no more events, and keeps its copy of the topic. The
   * others stop importing from it when they have all that it has.
   */
  static void change(
      CatalogueSession<TopicEntry> session,
      TopicEntry found,
      UnaryOperator<TopicEntry> change,
      boolean isForced) {
    read(
        session,
        found,
        change.apply(found).site().all(),
        (copies, model) -> new Change(session, copies, model, change, isForced).begin());
  }

  private static final class Change {
    final CatalogueSession<TopicEntry> session;
    final SiteCopies copies;
    final TopicEntry model;
    final UnaryOperator<TopicEntry> change;
    final boolean isForced;
    final List<String> wanted;

    /** The sites that have the topic. */
    final List<String> present;

    /** The wanted sites with another entry of the name, and those without any. */
    final List<String> joining;

    final List<String> added;
    final List<String> leaving;

    Change(
        CatalogueSession<TopicEntry> session,
        SiteCopies copies,
        String modelSite,
        UnaryOperator<TopicEntry> change,
        boolean isForced) {
      this.session = session;
      this.copies = copies;
      this.change = change;
      this.isForced = isForced;
      model = copies.entryOf(modelSite);
      wanted = change.apply(model).site().all();
      present = copies.sitesWith(modelSite);
      joining =
          wanted.stream().filter(site -> copies.has(site) && !present.contains(site)).toList();
      added = wanted.stream().filter(site -> !copies.has(site)).toList();
      Set<String> listed = new TreeSet<>();
      for (String site : present) {
        TopicSite own = copies.entryOf(site).site();
        if (!own.isRemoved()) {
          listed.addAll(own.isReplicated() ? own.all() : List.of(site));
        }
      }
      leaving = listed.stream().filter(site -> !wanted.contains(site)).toList();
    }

    void begin() {
      String objection = objection();
      String silent = leaving.stream().filter(site -> !present.contains(site)).findAny().orElse("");
      if (objection != null) {
        session.fail(Outcome.REFUSED, objection);
      } else if (!SiteCopies.requireGroups(session, added)) {
        return;
      } else if (!silent.isEmpty() && !isForced) {
        session.fail(
            Outcome.UNAVAILABLE,
            "no keeper of the site "
                + silent
                + " responds with the topic; if the site is lost, force the change, which gives up"
                + " the events that only it has");
      } else {
        steps()
            .run(
                () ->
                    session.complete(copies.entryOf(copies.best(wanted::contains).orElseThrow())));
      }
    }

    private @Nullable String objection() {
      for (String site : copies.sites()) {
        TopicEntry entry = copies.entryOf(site);
        if ((present.contains(site) || joining.contains(site))
            && !entry.site().isRemoved()
            && !change.apply(entry).site().all().equals(wanted)) {
          return "the topic "
              + session.topic
              + " has the sites "
              + wanted
              + " in one site, but "
              + entry.site().all()
              + " in "
              + site
              + "; set its sites first";
        }
        if (wanted.contains(site)
            && (entry.spec().table() == null) != (model.spec().table() == null)) {
          return "the name "
              + session.topic
              + " is a table in one site, and an ordinary topic in another; first delete it in "
              + site
              + " with kaiku topics delete --site";
        }
        if (entry.spec().table() != null && wanted.contains(site) && hasLeft(site)) {
          return "the site "
              + site
              + " still has the table "
              + session.topic
              + " from before its removal, and deleted keys would return with it; first delete it"
              + " in that site with kaiku topics delete --site";
        }
        if (joining.contains(site) && entry.site().isReplicated() && !isForced) {
          return "the site "
              + site
              + " has another replicated topic with the name "
              + session.topic
              + "; delete it in that site, or force the change, which merges their events";
        }
      }
      if (leaving.contains("")) {
        return "the keepers of the topic "
            + session.topic
            + " are not all in one named data centre; move the group there first";
      }
      return isForced || wanted.stream().anyMatch(present::contains)
          ? null
          : "none of the sites "
              + wanted
              + " responds with the topic "
              + session.topic
              + ", which is in "
              + present
              + "; to move it, first add the new site, and then remove the old one";
    }

    /** Returns whether a site has been removed, even if it has not learnt of that. */
    private boolean hasLeft(String site) {
      return present.contains(site)
          && present.stream()
              .map(other -> copies.entryOf(other).site())
              .anyMatch(
                  other ->
                      other.isReplicated()
                          && !other.all().contains(site)
                          && (other.name().equals(site) || !other.isRemoved()));
    }

    private SiteSteps steps() {
      var steps =
          new SiteSteps(
              session, copies, () -> CatalogueOperations.change(change, isForced).begin(session));
      steps.isForced = isForced;
      steps.sharedId = model.site().isReplicated() ? model.site().sharedId() : model.id();
      List<String> handing = leaving.stream().filter(present::contains).toList();
      Set<String> union = new TreeSet<>(wanted);
      union.addAll(handing);
      List<String> both = List.copyOf(union);
      TopicSpec spec = change.apply(model).spec().replacing(model.spec());
      // Another topic can refuse at once. A backup of this one must first hear from the other
      // sites.
      List<String> strangers =
          joining.stream()
              .filter(site -> steps.sharedId != 0 && copies.entryOf(site).id() != steps.sharedId)
              .toList();
      strangers.forEach(site -> steps.join(site, spec, both));
      // A site that an earlier attempt has removed must not take events again.
      both.stream()
          .filter(present::contains)
          .filter(site -> wanted.contains(site) || !copies.entryOf(site).site().isRemoved())
          .forEach(site -> steps.setSites(site, both));
      // The sites that have the topic come first, so that none takes a new one for a rival.
      added.forEach(site -> steps.create(site, spec, both));
      joining.stream()
          .filter(site -> !strangers.contains(site))
          .forEach(site -> steps.join(site, spec, both));
      handing.forEach(site -> steps.setSites(site, wanted));
      for (String site : wanted) {
        steps.setSites(site, wanted);
        if (present.contains(site)) {
          steps.add(
              site,
              entry ->
                  CatalogueRequest.change(
                      session.topic, entry.version(), change.apply(entry).spec()));
        }
      }
      // A change of the limits alone may be what a restored site needs to go on.
      boolean setsSites = change.apply(model.with(TopicSite.NONE)).site().isReplicated();
      wanted.stream()
          .filter(site -> setsSites || !present.contains(site))
          .forEach(steps::awaitActive);
      return steps;
    }
  }

  /** Deletes a replicated topic in all its sites. */
  static void delete(CatalogueSession<Boolean> session, TopicEntry found) {
    read(
        session,
        found,
        List.of(),
        (copies, model) -> {
          List<String> present = copies.sitesWith(model);
          List<String> unseen =
              present.stream()
                  .map(site -> copies.entryOf(site).site())
                  .filter(own -> !own.isRemoved())
                  .flatMap(own -> own.all().stream())
                  .filter(site -> !copies.has(site))
                  .toList();
          if (SiteCopies.requireGroups(session, unseen)) {
            delete(session, copies, present, CatalogueOperations.delete());
          }
        });
  }

  /** Deletes what one site has under the topic's name. The result tells whether it had anything. */
  public static Operation<Boolean> deleteIn(String site) {
    return session ->
        SiteCopies.read(
            session,
            List.of(site),
            copies -> {
              if (copies.has(site)) {
                delete(session, copies, List.of(site), deleteIn(site));
              } else if (SiteCopies.requireGroups(session, List.of(site))) {
                session.complete(false);
              }
            });
  }

  private static void delete(
      CatalogueSession<Boolean> session,
      SiteCopies copies,
      List<String> sites,
      Operation<Boolean> again) {
    var steps = new SiteSteps(session, copies, () -> again.begin(session));
    for (String site : sites) {
      steps.add(site, entry -> CatalogueRequest.deleteInSite(session.topic, entry.version()));
    }
    steps.run(() -> session.complete(true));
  }

  /** Lets a new or restored site take events; see {@link CatalogueRequest#resume}. */
  public static Operation<TopicEntry> resume(String site) {
    return session ->
        SiteCopies.read(
            session,
            List.of(site),
            copies -> {
              if (!copies.has(site)) {
                session.fail(
                    Outcome.NOT_FOUND,
                    "no keeper of the site " + site + " responds with the topic " + session.topic);
                return;
              }
              var steps = new SiteSteps(session, copies, () -> resume(site).begin(session));
              steps.add(site, entry -> CatalogueRequest.resume(session.topic));
              steps.run(() -> session.complete(copies.entryOf(site)));
            });
  }
}
