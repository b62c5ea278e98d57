package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.manage.CatalogueSession.Operation;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The operations on a replicated topic, which has an entry in the catalogue of each site. Each
 * first reads all entries, and fails without a change if a site that it needs does not respond. It
 * then makes one change after the other, so it can be repeated after any failure.
 */
public final class SiteOperations {
  /** How often a removed site is asked whether it has handed over its events: for half a minute. */
  private static final int MAX_POLLS = 120;

  private SiteOperations() {}

  /** The topic as one group has it. */
  private record Copy(PeerId member, TopicEntry entry) {}

  /** A change in one site, which runs its argument when it is done. */
  private interface Step extends Consumer<Runnable> {}

  /**
   * Creates the topic in some sites unless it exists. If it does, it is completed in those of its
   * sites that respond and lack it.
   *
   * @param spec computes the topic's properties from the keepers' defaults
   */
  public static Operation<Optional<TopicEntry>> declare(
      Function<Optional<TopicSpec>, TopicSpec> spec, List<String> sites) {
    return session ->
        CatalogueOperations.locate(
            session,
            (member, found) -> {
              if (found.outcome() == Outcome.UNORDERED) {
                refusePublisherOrder(session);
              } else {
                session.require(
                    found, found.topics().stream().findFirst(), entry -> complete(session, entry));
              }
            },
            () -> create(session, spec, sites));
  }

  /**
   * A peer that has just connected may not have heard of all sites, any of which may have the
   * topic.
   */
  private static void create(
      CatalogueSession<Optional<TopicEntry>> session,
      Function<Optional<TopicSpec>, TopicSpec> spec,
      List<String> sites) {
    BooleanSupplier isKnown =
        () ->
            sites.stream()
                .noneMatch(site -> CatalogueOperations.candidatesIn(session, site).isEmpty());
    if (!isKnown.getAsBoolean()) {
      session.await(
          () -> isKnown.getAsBoolean() || session.isGraceOver(),
          () -> {
            if (requireGroups(session, sites)) {
              declare(spec, sites).begin(session);
            }
          });
    } else if (requireGroups(session, sites)) {
      var steps = new Steps<>(session, new TreeMap<>(), declare(spec, sites));
      TopicSpec created = spec.apply(session.defaults);
      TopicSite.sorted(sites).forEach(site -> steps.create(site, created, sites));
      steps.run(() -> session.complete(Optional.of(representative(session, steps.copies))));
    }
  }

  /** It needs no other site, because services declare their topics also during an outage. */
  private static void complete(CatalogueSession<Optional<TopicEntry>> session, TopicEntry entry) {
    // An entry without a version has shortened access lists.
    if (!entry.site().isReplicated() || entry.site().isRemoved() || entry.version() == 0) {
      session.complete(Optional.of(entry));
      return;
    }
    session.await(
        () -> session.survey.isComplete() || session.isGraceOver(),
        () -> {
          var steps = new Steps<>(session, new TreeMap<>(), CatalogueOperations.find());
          steps.ignoresDenial = true;
          for (String site : entry.site().others()) {
            List<GroupStatus> groups = CatalogueOperations.candidatesIn(session, site);
            if (groups.size() == 1
                && !session.survey.hasTopic(GroupSurvey.authorOf(groups.getFirst()))) {
              steps.create(site, entry.spec(), entry.site().all());
            }
          }
          steps.run(() -> session.complete(Optional.of(entry)));
        });
  }

  private static void refusePublisherOrder(CatalogueSession<?> session) {
    session.fail(
        Outcome.REFUSED,
        "the topic "
            + session.topic
            + " cannot have sites, because it has publisher order; convert it first");
  }

  /**
   * Changes the topic in all its sites. New sites are added first. A site that leaves then takes no
   * more events, and keeps its copy of the topic. The others stop importing from it when they have
   * all that it has.
   *
   * @param change returns an entry with the new specification and the new list of sites
   * @param isForced whether to remove a site that does not respond or whose events others lack
   */
  public static Operation<TopicEntry> change(UnaryOperator<TopicEntry> change, boolean isForced) {
    return session ->
        read(
            session,
            copies -> {
              if (copies.isEmpty()) {
                session.fail(Outcome.NOT_FOUND, "the topic " + session.topic + " does not exist");
              } else {
                var steps = new Steps<>(session, copies, change(change, isForced));
                steps.isForced = isForced;
                change(steps, change);
              }
            });
  }

  private static void change(Steps<TopicEntry> steps, UnaryOperator<TopicEntry> change) {
    CatalogueSession<TopicEntry> session = steps.session;
    Map<String, Copy> copies = steps.copies;
    TopicEntry model = representative(session, copies);
    TopicEntry changed = change.apply(model);
    List<String> wanted = changed.site().all();
    for (Map.Entry<String, Copy> copy : copies.entrySet()) {
      TopicEntry entry = copy.getValue().entry;
      if (!entry.site().isRemoved() && !change.apply(entry).site().all().equals(wanted)) {
        session.fail(
            Outcome.REFUSED,
            "the topic "
                + session.topic
                + " has the sites "
                + wanted
                + " in one site, but "
                + entry.site().all()
                + " in "
                + copy.getKey()
                + "; set its sites first");
        return;
      }
    }
    Set<String> union = new TreeSet<>(wanted);
    copies.forEach(
        (site, copy) -> {
          TopicSite own = copy.entry.site();
          if (!own.isRemoved()) {
            union.addAll(own.isReplicated() ? own.all() : List.of(site));
          }
        });
    List<String> leaving = union.stream().filter(site -> !wanted.contains(site)).toList();
    List<String> added = wanted.stream().filter(site -> !copies.containsKey(site)).toList();
    if (union.contains("")) {
      session.fail(
          Outcome.REFUSED,
          "the keepers of the topic "
              + session.topic
              + " are not all in one named data centre; move the group there first");
      return;
    }
    if (added.equals(wanted) && !steps.isForced) {
      session.fail(
          Outcome.REFUSED,
          "none of the sites "
              + wanted
              + " responds with the topic "
              + session.topic
              + ", which is in "
              + copies.keySet()
              + "; to move it, first add the new site, and then remove the old one");
      return;
    }
    if (!requireGroups(session, added) || !requireResponse(steps, leaving)) {
      return;
    }
    List<String> present = union.stream().filter(copies::containsKey).toList();
    List<String> both =
        union.stream().filter(site -> wanted.contains(site) || present.contains(site)).toList();
    for (String site : present) {
      // A site that an earlier attempt has removed must not take events again.
      if (wanted.contains(site) || !steps.entryOf(site).site().isRemoved()) {
        steps.setSites(site, both);
      }
    }
    // The sites that have the topic come first, so that none takes a new one for a rival.
    added.forEach(site -> steps.create(site, changed.spec().replacing(model.spec()), both));
    leaving.stream().filter(copies::containsKey).forEach(site -> steps.setSites(site, wanted));
    for (String site : wanted) {
      steps.setSites(site, wanted);
      if (!added.contains(site)) {
        steps.add(
            site,
            entry ->
                CatalogueRequest.change(
                    session.topic, entry.version(), change.apply(entry).spec()));
      }
    }
    steps.run(() -> session.complete(representative(session, copies)));
  }

  private static boolean requireResponse(Steps<?> steps, List<String> leaving) {
    for (String site : leaving) {
      if (!steps.isForced && !steps.copies.containsKey(site)) {
        steps.session.fail(
            Outcome.UNAVAILABLE,
            "no keeper of the site "
                + site
                + " responds with the topic; if the site is lost, force the change, which gives up"
                + " the events that only it has");
        return false;
      }
    }
    return true;
  }

  /**
   * Deletes the topic. The result tells whether it existed.
   *
   * @param only the one site in which to delete it, or null for all
   */
  public static Operation<Boolean> delete(@Nullable String only) {
    return session ->
        read(
            session,
            copies -> {
              List<String> silent =
                  copies.values().stream()
                      .filter(copy -> only == null && !copy.entry.site().isRemoved())
                      .flatMap(copy -> copy.entry.site().all().stream())
                      .filter(site -> !copies.containsKey(site))
                      .toList();
              if (requireGroups(
                  session, only == null || copies.containsKey(only) ? silent : List.of(only))) {
                var steps = new Steps<>(session, copies, delete(only));
                List<String> sites =
                    copies.keySet().stream()
                        .filter(site -> only == null || only.equals(site))
                        .toList();
                sites.forEach(
                    site ->
                        steps.add(
                            site,
                            entry ->
                                CatalogueRequest.deleteInSite(session.topic, entry.version())));
                steps.run(() -> session.complete(!sites.isEmpty()));
              }
            });
  }

  /** Lets a new or restored site take events; see {@link CatalogueRequest#resume}. */
  public static Operation<TopicEntry> resume(String site) {
    return session ->
        read(
            session,
            copies -> {
              if (!copies.containsKey(site)) {
                session.fail(
                    Outcome.NOT_FOUND,
                    "no keeper of the site " + site + " responds with the topic " + session.topic);
                return;
              }
              var steps = new Steps<>(session, copies, resume(site));
              steps.add(site, entry -> CatalogueRequest.resume(session.topic));
              steps.run(() -> session.complete(steps.entryOf(site)));
            });
  }

  /** Returns the entry of the client's site if that is active, and otherwise that of another. */
  private static TopicEntry representative(CatalogueSession<?> session, Map<String, Copy> copies) {
    return copies.values().stream()
        .map(Copy::entry)
        .min(
            Comparator.<TopicEntry, Boolean>comparing(entry -> entry.site().isRemoved())
                .thenComparing(entry -> !session.survey.isOwn(entry.site())))
        .orElseThrow();
  }

  /** Fails the operation unless each site has exactly one group that could create the topic. */
  private static boolean requireGroups(CatalogueSession<?> session, List<String> sites) {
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
   * Continues with the topic as each group has it, by the site of that group. A peer that has just
   * connected must first hear of the sites that the topic names.
   */
  private static void read(CatalogueSession<?> session, Consumer<Map<String, Copy>> next) {
    readKnown(
        session,
        copies -> {
          BooleanSupplier isKnown =
              () ->
                  copies.values().stream()
                      .flatMap(copy -> copy.entry.site().all().stream())
                      .allMatch(
                          site ->
                              copies.containsKey(site)
                                  || !CatalogueOperations.candidatesIn(session, site).isEmpty());
          if (copies.values().stream()
              .allMatch(copy -> copies.keySet().containsAll(copy.entry.site().all()))) {
            next.accept(copies);
          } else {
            session.await(
                () -> isKnown.getAsBoolean() || session.isGraceOver(),
                () -> readKnown(session, next));
          }
        });
  }

  private static void readKnown(CatalogueSession<?> session, Consumer<Map<String, Copy>> next) {
    session.await(
        () -> CatalogueOperations.knowsCandidates(session),
        () ->
            read(
                session,
                CatalogueOperations.catalogues(session).stream()
                    .filter(
                        group ->
                            CatalogueOperations.candidates(session).contains(group)
                                || session.survey.hasTopic(GroupSurvey.authorOf(group)))
                    .toList(),
                new TreeMap<>(),
                next));
  }

  private static void read(
      CatalogueSession<?> session,
      List<GroupStatus> groups,
      Map<String, Copy> copies,
      Consumer<Map<String, Copy>> next) {
    if (groups.isEmpty()) {
      next.accept(copies);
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
            refusePublisherOrder(session);
            return;
          } else if (!session.requireDone(reply)) {
            return;
          } else {
            found.ifPresent(
                entry ->
                    copies.put(
                        entry.site().isReplicated()
                            ? entry.site().name()
                            : GroupSurvey.siteOf(groups.getFirst()),
                        new Copy(member, entry)));
          }
          read(session, groups.subList(1, groups.size()), copies, next);
        });
  }

  /** The requests of an operation. Each is made from the entry that the previous ones have left. */
  private static final class Steps<R> {
    final CatalogueSession<R> session;
    final Map<String, Copy> copies;
    boolean isForced;
    boolean ignoresDenial;

    private int polls;

    private final Operation<R> again;
    private final Deque<Step> steps = new ArrayDeque<>();

    Steps(CatalogueSession<R> session, Map<String, Copy> copies, Operation<R> again) {
      this.session = session;
      this.copies = copies;
      this.again = again;
    }

    TopicEntry entryOf(String site) {
      return Objects.requireNonNull(copies.get(site)).entry;
    }

    void create(String site, TopicSpec spec, List<String> sites) {
      PeerId member =
          GroupSurvey.authorOf(CatalogueOperations.candidatesIn(session, site).getFirst());
      CatalogueRequest request =
          CatalogueRequest.replicate(session.topic, 0, spec, sites, isForced);
      steps.add(next -> ask(site, member, request, () -> again.begin(session), next));
    }

    void setSites(String site, List<String> sites) {
      add(
          site,
          entry ->
              CatalogueRequest.replicate(
                  session.topic, entry.version(), entry.spec(), sites, isForced));
    }

    void add(String site, Function<TopicEntry, CatalogueRequest> request) {
      steps.add(next -> send(site, request, next));
    }

    /** After a conflict it repeats only this request, because a change need not be idempotent. */
    private void send(String site, Function<TopicEntry, CatalogueRequest> request, Runnable next) {
      Copy copy = Objects.requireNonNull(copies.get(site));
      Runnable repeat =
          () ->
              ask(
                  site,
                  copy.member,
                  CatalogueRequest.find(session.topic),
                  () -> again.begin(session),
                  () -> send(site, request, next));
      ask(site, copy.member, request.apply(copy.entry), repeat, next);
    }

    private void ask(
        String site, PeerId member, CatalogueRequest request, Runnable ifConflict, Runnable next) {
      session.askGroup(
          member,
          request,
          reply -> {
            if (reply.outcome() == Outcome.IN_PROGRESS && ++polls > MAX_POLLS) {
              session.fail(
                  Outcome.UNAVAILABLE,
                  reply.text()
                      + ", and takes no new ones; repeat the change when they have caught up, or"
                      + " force it to give those events up");
            } else if (reply.outcome() == Outcome.IN_PROGRESS) {
              session.poll(reply.text(), () -> ask(site, member, request, ifConflict, next));
            } else if (session.shouldRepeat(reply)) {
              ifConflict.run();
            } else if (reply.outcome() == Outcome.DONE
                || (ignoresDenial && reply.outcome() == Outcome.DENIED)) {
              reply.topics().forEach(entry -> copies.put(site, new Copy(member, entry)));
              next.run();
            } else {
              session.fail(reply.outcome(), "in the site " + site + ", " + reply.text());
            }
          });
    }

    void run(Runnable last) {
      Step step = steps.poll();
      if (step == null) {
        last.run();
      } else {
        step.accept(() -> run(last));
      }
    }
  }
}
