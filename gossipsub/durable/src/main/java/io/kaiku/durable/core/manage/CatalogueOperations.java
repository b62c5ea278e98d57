package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.manage.CatalogueSession.Operation;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The operations on the topic of a {@link CatalogueSession}. They go to the group that has the
 * topic. A new topic goes to the only group whose prefixes admit its name, or else to the only such
 * group in the client's site. Overlapping prefixes are otherwise refused, because the topic would
 * be created twice while one of the groups is down. {@link SiteOperations} changes replicated
 * topics.
 */
public final class CatalogueOperations {
  /** Ends the list of a keeper that keeps inventing topics. */
  private static final int MAX_LISTED = 65_536;

  private CatalogueOperations() {}

  /**
   * Creates the topic unless it exists. The result is empty if it has publisher order.
   *
   * @param spec computes the topic's properties from the keepers' defaults
   */
  public static Operation<Optional<TopicEntry>> declare(
      Function<Optional<TopicSpec>, TopicSpec> spec) {
    return session ->
        locate(
            session,
            (member, found) -> completeWithAny(session, found),
            () -> create(session, spec));
  }

  private static void create(
      CatalogueSession<Optional<TopicEntry>> session,
      Function<Optional<TopicSpec>, TopicSpec> spec) {
    List<GroupStatus> local = candidatesIn(session, session.survey.site());
    List<GroupStatus> groups = local.size() == 1 ? local : candidates(session);
    if (groups.isEmpty()) {
      session.fail(
          Outcome.REFUSED,
          "the keepers create only topics whose names begin with one of "
              + catalogues(session).stream()
                  .flatMap(group -> group.prefixes().stream())
                  .sorted()
                  .toList());
    } else if (groups.size() > 1) {
      session.fail(
          Outcome.REFUSED,
          "the independent keepers "
              + GroupSurvey.authorOf(groups.get(0))
              + " and "
              + GroupSurvey.authorOf(groups.get(1))
              + " could both create the topic "
              + session.topic
              + "; send the request from the data centre of one, give the topic sites, give each"
              + " its own kaiku.durable.catalogue.prefixes, or make them one group");
    } else {
      PeerId member = GroupSurvey.authorOf(groups.getFirst());
      session.askGroup(
          member,
          CatalogueRequest.declare(session.topic, spec.apply(session.defaults)),
          reply -> completeWithAny(session, reply));
    }
  }

  /** Finds the topic. The result is empty if it has publisher order. */
  public static Operation<Optional<TopicEntry>> find() {
    return session -> locate(session, (member, found) -> completeWithAny(session, found));
  }

  /**
   * Changes the topic. If another change comes first, {@code change} is applied again.
   *
   * @param change returns an entry with the new specification and the new list of sites
   * @param isForced whether to remove a site that does not respond or whose events others lack, and
   *     to merge another topic of the same name
   */
  public static Operation<TopicEntry> change(UnaryOperator<TopicEntry> change, boolean isForced) {
    return session ->
        locateEntry(
            session,
            (member, entry) -> {
              TopicEntry wanted = change.apply(entry);
              if (entry.site().isReplicated() || wanted.site().isReplicated()) {
                SiteOperations.change(session, entry, change, isForced);
              } else {
                change(session, member, wanted, change(change, isForced));
              }
            });
  }

  private static void change(
      CatalogueSession<TopicEntry> session,
      PeerId member,
      TopicEntry wanted,
      Operation<TopicEntry> again) {
    session.askGroup(
        member,
        CatalogueRequest.change(session.topic, wanted.version(), wanted.spec()),
        reply -> {
          if (session.shouldRepeat(reply)) {
            again.begin(session);
          } else {
            requireEntry(session, reply, session::complete);
          }
        });
  }

  /** Deletes the topic. The result tells whether it existed. */
  public static Operation<Boolean> delete() {
    return session -> delete(session, 0);
  }

  /**
   * Deletes the topic if it has the given ID, or in any case if {@code id} is 0. A retry passes the
   * ID, so that it does not delete a later topic of the same name.
   */
  private static void delete(CatalogueSession<Boolean> session, long id) {
    locate(
        session,
        (member, found) ->
            requireEntry(
                session,
                found,
                entry -> {
                  if (id == 0 && entry.site().isReplicated()) {
                    SiteOperations.delete(session, entry);
                  } else if (id == 0 || entry.id() == id) {
                    delete(session, member, entry);
                  } else {
                    session.complete(true);
                  }
                }),
        () -> session.complete(id != 0));
  }

  private static void delete(CatalogueSession<Boolean> session, PeerId member, TopicEntry entry) {
    session.askGroup(
        member,
        CatalogueRequest.delete(session.topic, entry.version()),
        reply -> {
          if (session.shouldRepeat(reply)) {
            delete(session, entry.id());
          } else if (session.requireDone(reply)) {
            session.complete(true);
          }
        });
  }

  /** Converts the topic, and waits until it is ordered; see {@link CatalogueRequest#convert}. */
  public static Operation<TopicEntry> convert(boolean isForced) {
    return session ->
        locate(
            session,
            (member, found) ->
                session.await(
                    () -> session.survey.isComplete() || session.isGraceOver(),
                    () -> convert(session, session.survey.converterOf(member), isForced)));
  }

  private static void convert(
      CatalogueSession<TopicEntry> session, PeerId member, boolean isForced) {
    session.askGroup(
        member,
        CatalogueRequest.convert(session.topic, isForced),
        reply -> {
          if (reply.outcome() == Outcome.IN_PROGRESS) {
            session.poll(reply.text(), () -> convert(session, member, isForced));
          } else {
            requireEntry(session, reply, session::complete);
          }
        });
  }

  /**
   * Lists the topics of all catalogues by name. It fails if a silent keeper may have another
   * catalogue.
   */
  public static Operation<List<TopicEntry>> list() {
    return session ->
        session.await(
            () ->
                session.survey.isComplete()
                    || (session.isGraceOver()
                        && catalogues(session).stream()
                            .anyMatch(group -> group.prefixes().isEmpty())),
            () -> list(session, membersOf(catalogues(session)), "", 0, new ArrayList<>()));
  }

  private static void list(
      CatalogueSession<List<TopicEntry>> session,
      List<PeerId> groups,
      String after,
      int received,
      List<TopicEntry> all) {
    if (groups.isEmpty()) {
      session.complete(oneForEachName(session, all));
    } else if (received > MAX_LISTED) {
      session.fail(Outcome.REFUSED, "the keepers report more than " + MAX_LISTED + " topics");
    } else {
      session.askGroup(
          groups.getFirst(),
          CatalogueRequest.list(after),
          page -> {
            if (!page.topics().isEmpty()) {
              page.topics().stream()
                  .filter(entry -> session.survey.mayKeep(groups.getFirst(), entry.name()))
                  .forEach(all::add);
              list(
                  session,
                  groups,
                  page.topics().getLast().name(),
                  received + page.topics().size(),
                  all);
            } else if (session.requireDone(page)) {
              list(session, groups.subList(1, groups.size()), "", received, all);
            }
          });
    }
  }

  /** A replicated topic appears once, as the client's site has it if it does. */
  private static List<TopicEntry> oneForEachName(
      CatalogueSession<?> session, List<TopicEntry> all) {
    Set<String> replicated = new HashSet<>();
    return all.stream()
        .sorted(
            Comparator.comparing(TopicEntry::name)
                .thenComparing(entry -> !session.survey.isOwn(entry.site()))
                .thenComparing(entry -> entry.site().isRemoved()))
        .filter(entry -> !entry.site().isReplicated() || replicated.add(entry.name()))
        .toList();
  }

  /** Continues with a keeper and the entry of a topic that must exist. */
  static void locateEntry(CatalogueSession<?> session, BiConsumer<PeerId, TopicEntry> next) {
    locate(
        session,
        (member, found) -> requireEntry(session, found, entry -> next.accept(member, entry)));
  }

  /** Locates a topic that must exist. */
  private static void locate(
      CatalogueSession<?> session, BiConsumer<PeerId, CatalogueReply> ifFound) {
    String absence = "the topic " + session.topic + " does not exist";
    locate(session, ifFound, () -> session.fail(Outcome.NOT_FOUND, absence));
  }

  /** Continues with a keeper of the topic and its reply to {@link CatalogueRequest#find}. */
  static void locate(
      CatalogueSession<?> session, BiConsumer<PeerId, CatalogueReply> ifFound, Runnable ifAbsent) {
    GroupSurvey survey = session.survey;
    Runnable searchAll =
        () ->
            session.await(
                () -> knowsCandidates(session),
                () ->
                    search(
                        session,
                        membersOf(candidates(session)).stream()
                            .sorted(Comparator.comparing(one -> !survey.hasReplicatedTopic(one)))
                            .toList(),
                        ifFound,
                        ifAbsent));
    session.await(
        () ->
            survey.holder(survey.isComplete() || session.isGraceOver()) != null
                || knowsCandidates(session),
        () -> {
          PeerId holder = survey.holder(true);
          if (holder != null && survey.keepsWithoutCatalogue(holder)) {
            ifFound.accept(
                holder,
                CatalogueReply.of(
                    Outcome.UNORDERED,
                    "the topic "
                        + session.topic
                        + " still has publisher order; run kaiku topics convert"));
          } else {
            search(session, Stream.ofNullable(holder).toList(), ifFound, searchAll);
          }
        });
  }

  private static void search(
      CatalogueSession<?> session,
      List<PeerId> groups,
      BiConsumer<PeerId, CatalogueReply> ifFound,
      Runnable ifAbsent) {
    if (groups.isEmpty()) {
      ifAbsent.run();
      return;
    }
    session.askGroup(
        groups.getFirst(),
        CatalogueRequest.find(session.topic),
        reply -> {
          if (reply.outcome() == Outcome.NOT_FOUND) {
            session.defaults = reply.topics().stream().findFirst().map(TopicEntry::spec);
            search(session, groups.subList(1, groups.size()), ifFound, ifAbsent);
          } else {
            ifFound.accept(groups.getFirst(), reply);
          }
        });
  }

  /**
   * Returns whether enough keepers have responded to search for the topic. An unresponsive keeper
   * may have the topic, unless the name matches the prefixes of a catalogue that has responded.
   */
  static boolean knowsCandidates(CatalogueSession<?> session) {
    List<GroupStatus> groups = catalogues(session);
    return session.survey.isComplete()
        ? !groups.isEmpty()
        : (session.isGraceOver() && !candidates(session).isEmpty());
  }

  static List<GroupStatus> catalogues(CatalogueSession<?> session) {
    List<GroupStatus> groups = session.survey.groups();
    return groups.stream()
        .filter(GroupSurvey::hasCatalogue)
        .filter(group -> groups.stream().noneMatch(group::isSupersededBy))
        .toList();
  }

  /** Returns the catalogues that could create the topic. */
  static List<GroupStatus> candidates(CatalogueSession<?> session) {
    return catalogues(session).stream()
        .filter(
            group ->
                group.prefixes().isEmpty()
                    || group.prefixes().stream().anyMatch(session.topic::startsWith))
        .toList();
  }

  static List<GroupStatus> candidatesIn(CatalogueSession<?> session, String site) {
    return candidates(session).stream()
        .filter(group -> !site.isEmpty() && GroupSurvey.siteOf(group).equals(site))
        .toList();
  }

  private static List<PeerId> membersOf(List<GroupStatus> groups) {
    return groups.stream().map(GroupSurvey::authorOf).toList();
  }

  private static void completeWithAny(
      CatalogueSession<Optional<TopicEntry>> session, CatalogueReply reply) {
    if (reply.outcome() == Outcome.UNORDERED) {
      session.complete(Optional.empty());
    } else {
      requireEntry(session, reply, entry -> session.complete(Optional.of(entry)));
    }
  }

  private static void requireEntry(
      CatalogueSession<?> session, CatalogueReply reply, Consumer<TopicEntry> next) {
    session.require(reply, reply.topics().stream().findFirst(), next);
  }
}
