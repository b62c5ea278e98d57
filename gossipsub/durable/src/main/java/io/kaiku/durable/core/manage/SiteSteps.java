package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The requests of one of the {@link SiteOperations}. Each is made from the entries that the
 * previous ones have left.
 */
final class SiteSteps {
  /** How often a site is asked whether it has finished: for half a minute. */
  private static final int MAX_POLLS = 120;

  boolean isForced;
  boolean ignoresDenial;

  /** The ID that a site gets if it is created or joins. */
  long sharedId;

  private final CatalogueSession<?> session;
  private final SiteCopies copies;
  private final Runnable again;
  private final Deque<Step> steps = new ArrayDeque<>();
  private int polls;

  /** A change in one site, which runs its argument when it is done. */
  private interface Step extends Consumer<Runnable> {}

  /**
   * Creates an empty list of steps.
   *
   * @param again begins the operation anew, after another one has come first
   */
  SiteSteps(CatalogueSession<?> session, SiteCopies copies, Runnable again) {
    this.session = session;
    this.copies = copies;
    this.again = again;
  }

  void create(String site, TopicSpec spec, List<String> sites) {
    PeerId member =
        GroupSurvey.authorOf(CatalogueOperations.candidatesIn(session, site).getFirst());
    steps.add(
        next ->
            ask(
                site,
                member,
                CatalogueRequest.replicate(session.topic, 0, spec, sites, sharedId, isForced),
                again,
                next));
  }

  /** Lets the later steps use the ID that a site has, which an earlier operation may have given. */
  void adoptIdOf(String site) {
    steps.add(
        next -> {
          sharedId = copies.entryOf(site).site().sharedId();
          next.run();
        });
  }

  void setSites(String site, List<String> sites) {
    add(
        site,
        entry ->
            CatalogueRequest.replicate(
                session.topic, entry.version(), entry.spec(), sites, sharedId, isForced));
  }

  void join(String site, TopicSpec spec, List<String> sites) {
    add(
        site,
        entry ->
            CatalogueRequest.join(session.topic, entry.version(), spec, sites, sharedId, isForced));
  }

  void add(String site, Function<TopicEntry, CatalogueRequest> request) {
    steps.add(next -> send(site, request, next));
  }

  /** Waits until a site takes events. */
  void awaitActive(String site) {
    steps.add(next -> awaitActive(site, next));
  }

  private void awaitActive(String site, Runnable next) {
    TopicSite own = copies.entryOf(site).site();
    if (own.state() == TopicSite.State.ACTIVE) {
      next.run();
      return;
    }
    PeerId member = copies.get(site).member();
    session.askGroup(
        member,
        CatalogueRequest.find(session.topic),
        reply ->
            session.require(
                reply,
                reply.topics().stream().findFirst(),
                entry -> {
                  copies.put(site, member, entry);
                  String cause = reply.text().isEmpty() ? "its other sites" : reply.text();
                  if (entry.site().state() == TopicSite.State.ACTIVE) {
                    next.run();
                  } else {
                    poll(
                        "the site " + site + " has the topic, but waits for " + cause,
                        () -> awaitActive(site, next));
                  }
                }));
  }

  private void poll(String progress, Runnable next) {
    if (++polls > MAX_POLLS) {
      session.fail(
          Outcome.UNAVAILABLE,
          progress + "; repeat the change to wait longer, or force it if that site is lost");
    } else {
      session.poll(progress, next);
    }
  }

  /** After a conflict it repeats only this request, because a change need not be idempotent. */
  private void send(String site, Function<TopicEntry, CatalogueRequest> request, Runnable next) {
    SiteCopies.Copy copy = copies.get(site);
    Runnable repeat =
        () ->
            ask(
                site,
                copy.member(),
                CatalogueRequest.find(session.topic),
                again,
                () -> {
                  if (copies.entryOf(site).id() == copy.entry().id()) {
                    send(site, request, next);
                  } else {
                    again.run();
                  }
                });
    ask(site, copy.member(), request.apply(copy.entry()), repeat, next);
  }

  private void ask(
      String site, PeerId member, CatalogueRequest request, Runnable ifConflict, Runnable next) {
    session.askGroup(
        member,
        request,
        reply -> {
          if (reply.outcome() == Outcome.IN_PROGRESS) {
            poll(reply.text(), () -> ask(site, member, request, ifConflict, next));
          } else if (session.shouldRepeat(reply)) {
            ifConflict.run();
          } else if (reply.outcome() == Outcome.DONE
              || (ignoresDenial && reply.outcome() == Outcome.DENIED)) {
            reply.topics().forEach(entry -> copies.put(site, member, entry));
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
