package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.manage.CatalogueSession.Operation;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;

/**
 * Finds or creates the topic with the leases of owners, at the keepers that its name stands for.
 */
public final class OwnersTopic {
  private OwnersTopic() {}

  /** Returns the operation for a topic that {@link OwnedName#topicOf} has named. */
  public static Operation<TopicEntry> declare() {
    return session ->
        session.await(
            () ->
                CatalogueOperations.knowsCandidates(session)
                    || (session.isGraceOver()
                        && !CatalogueOperations.catalogues(session).isEmpty()),
            () -> declare(session));
  }

  private static void declare(CatalogueSession<TopicEntry> session) {
    String site = Objects.requireNonNull(OwnedName.siteOf(session.topic));
    List<GroupStatus> all = CatalogueOperations.catalogues(session);
    List<GroupStatus> groups =
        all.stream().filter(group -> GroupSurvey.siteOf(group).equals(site)).toList();
    PeerId holder = session.survey.holder(true);
    if (holder != null || groups.size() == 1) {
      session.askGroup(
          holder != null ? holder : GroupSurvey.authorOf(groups.getFirst()),
          CatalogueRequest.declare(session.topic, TopicSpec.forOwners()),
          reply -> session.require(reply, reply.topics().stream().findFirst(), session::complete));
    } else if (!groups.isEmpty()) {
      session.fail(
          Outcome.REFUSED,
          "the independent keepers "
              + GroupSurvey.authorOf(groups.get(0))
              + " and "
              + GroupSurvey.authorOf(groups.get(1))
              + " could both decide who owns it; give each its own data centre, or make them one"
              + " group");
    } else {
      explainAbsence(
          session,
          site,
          all.stream()
              .map(GroupSurvey::siteOf)
              .filter(other -> !other.isEmpty())
              .sorted()
              .toList());
    }
  }

  /** The keepers of a site cannot know that no other site has keepers, which a cut could hide. */
  private static void explainAbsence(CatalogueSession<?> session, String site, List<String> known) {
    if (site.isEmpty()) {
      session.fail(
          Outcome.REFUSED,
          "its keepers are in the sites "
              + known
              + ", so it needs a scope: Scope.decidedIn(\""
              + known.getFirst()
              + "\") for one owner in the network, or Scope.eachSite() for one in each site");
    } else {
      session.fail(
          Outcome.UNAVAILABLE,
          "no keepers respond that are all in the site "
              + site
              + "; "
              + (known.isEmpty()
                  ? "the known keepers belong to no single site, and serve owners without a scope"
                  : "the known keepers are in " + known));
    }
  }
}
