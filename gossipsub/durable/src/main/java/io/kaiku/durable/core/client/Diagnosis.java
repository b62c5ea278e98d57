package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.Printable;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Describes the state of each keeper for an error message.
 *
 * @param isRelevant whether a keeper's refusal of batches concerns the client
 * @param hasUsableClock whether the client can work with a keeper's clock
 */
public record Diagnosis(
    KeeperView view, Predicate<Refusal> isRelevant, Predicate<PeerId> hasUsableClock) {
  /** Returns the text for a client that does not publish. */
  public static String explain(KeeperView view, long nowMs) {
    return new Diagnosis(view, Refusal::concernsAllClients, keeper -> true).text(null, nowMs);
  }

  /** Returns the text, followed by the client's own objection to the keepers if it has one. */
  public String text(@Nullable String objection, long nowMs) {
    String cause = objection != null ? objection : view.config.trust().explainIgnored();
    if (cause == null) {
      return explainKeepers(nowMs);
    }
    return view.manifest() == null && view.seeds().isEmpty()
        ? cause
        : explainKeepers(nowMs) + "; " + cause;
  }

  private String explainKeepers(long nowMs) {
    PeerId rival = view.rival(nowMs);
    if (rival != null) {
      return "the peer "
          + rival
          + " keeps the topic independently of "
          + view.keepers()
          + "; stop one of them, or list all keepers in one manifest";
    }
    String sites = view.explainSites();
    if (sites != null) {
      return sites;
    }
    if (view.isAbsent(nowMs)) {
      String denied = view.config.trust().explainDenied();
      return "the topic "
          + DeadLetterRecord.originOf(view.config.topic())
          + " does not exist; create it first, or correct its name"
          + (denied == null ? "" : "; " + denied);
    }
    if (view.manifest() == null && view.seeds().isEmpty()) {
      return Objects.requireNonNullElse(
          view.config.trust().explainDenied(), "no peer of the network is known to keep the topic");
    }
    return (view.manifest() == null ? view.seeds() : view.keepers())
        .stream()
            .map(keeper -> "keeper " + keeper + stateOf(keeper, nowMs))
            .collect(Collectors.joining("; "));
  }

  private String stateOf(PeerId keeper, long nowMs) {
    if (!view.isReachable(keeper, nowMs)) {
      String denial = view.config.trust().denialOf(keeper);
      return denial == null ? " is unreachable" : " is not used, because " + denial;
    }
    Refusal refusal = view.descriptionOf(keeper).refusal();
    if (refusal == Refusal.NOT_KEPT && view.config.trust().isCatalogueOnly(keeper)) {
      return " has no topic of this name";
    }
    if (refusal != null && isRelevant.test(refusal)) {
      List<String> awaited = view.descriptionOf(keeper).awaitedSites();
      return " refuses, because "
          + refusal.text()
          + (awaited.isEmpty()
              ? ""
              : "; it waits for " + Printable.replaceControls(String.join(", ", awaited), '?'));
    }
    if (view.isOrdered() && view.descriptionOf(keeper).leader() == null) {
      return " is reachable, but " + Refusal.NO_LEADER.text();
    }
    return hasUsableClock.test(keeper)
        ? " is reachable"
        : " has a clock that differs from the others by more than four minutes";
  }
}
