package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.manage.CatalogueSession.Operation;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** The operations of a {@link CatalogueSession} on keeper groups. */
public final class GroupOperations {
  private GroupOperations() {}

  /**
   * Collects the status of each responding group, and of each responding keeper without a group.
   */
  public static Operation<List<GroupStatus>> groups() {
    return session ->
        session.await(
            () ->
                session.survey.hasHeardLeaders()
                    || (session.isGraceOver()
                        && (!session.survey.groups().isEmpty() || session.survey.knowsNoKeeper())),
            () -> session.complete(session.survey.groups()));
  }

  /** Asks a keeper for its own view. */
  public static Operation<GroupStatus> status(PeerId keeper) {
    return session ->
        session.askKeeper(
            keeper,
            CatalogueRequest.status(),
            reply -> session.require(reply, Optional.ofNullable(reply.group()), session::complete));
  }

  /** Makes a keeper found a group, and waits until the group has reached its plan. */
  public static Operation<GroupStatus> found(PeerId founder, GroupPlan plan) {
    return session ->
        session.askKeeper(
            founder,
            CatalogueRequest.found(plan),
            reply -> {
              if (session.requireDone(reply)) {
                follow(session, founder, plan, Long.MAX_VALUE);
              }
            });
  }

  /**
   * Changes the plan of a keeper's group, and waits until the group has reached it. If another
   * change comes first, {@code change} is applied again.
   */
  public static Operation<GroupStatus> changePlan(PeerId member, UnaryOperator<GroupPlan> change) {
    return session -> changePlan(session, member, change);
  }

  private static void changePlan(
      CatalogueSession<GroupStatus> session, PeerId member, UnaryOperator<GroupPlan> change) {
    Runnable again = () -> changePlan(session, member, change);
    withStatus(
        session,
        member,
        status -> {
          Roster roster = status.roster();
          if (roster != null) {
            propose(session, member, change.apply(roster.plan()), roster.version(), again);
          } else if (status.id().isEmpty()) {
            session.fail(Outcome.REFUSED, status.progress());
          } else {
            session.poll("", again);
          }
        });
  }

  private static void propose(
      CatalogueSession<GroupStatus> session,
      PeerId member,
      GroupPlan plan,
      long version,
      Runnable again) {
    session.askGroup(
        member,
        CatalogueRequest.plan(version, plan),
        reply -> {
          if (session.shouldRepeat(reply)) {
            session.poll("", again);
          } else if (session.requireDone(reply)) {
            follow(session, member, plan, version);
          }
        });
  }

  /**
   * Waits until the group has reached the plan. Fails if a roster newer than {@code version} has a
   * different plan.
   */
  private static void follow(
      CatalogueSession<GroupStatus> session, PeerId member, GroupPlan plan, long version) {
    withStatus(
        session,
        member,
        status -> {
          Roster roster = status.roster();
          if (roster != null && roster.plan().equals(plan)) {
            if (status.progress().isEmpty()) {
              session.complete(status);
            } else {
              session.poll(
                  status.progress(), () -> follow(session, member, plan, roster.version()));
            }
          } else if (roster != null && roster.version() > version) {
            session.fail(Outcome.CONFLICT, "another manager has given the group a different plan");
          } else {
            session.poll(status.progress(), () -> follow(session, member, plan, version));
          }
        });
  }

  private static void withStatus(
      CatalogueSession<?> session, PeerId member, Consumer<GroupStatus> next) {
    session.askGroup(
        member,
        CatalogueRequest.status(),
        reply -> session.require(reply, Optional.ofNullable(reply.group()), next));
  }
}
