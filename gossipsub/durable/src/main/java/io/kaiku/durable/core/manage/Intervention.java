package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RequestLoop;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Intervene;
import io.kaiku.durable.core.rpc.DurableMessage.Intervened;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Response;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.FailureState.Retry;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores the skip of an event, or the retries or discards of dead letters, at a majority of the
 * keepers, or reads their states. It sends retries in portions, and waits for room for as long as
 * the members make progress. The result is the state of the skip, or of each retry. After a
 * failure, a part of the request may have been stored.
 */
public final class Intervention extends RequestLoop<Intervention.Request, List<InterventionState>> {
  private static final int PORTION = 256;

  private final List<InterventionState> states = new ArrayList<>();
  private final Map<PeerId, List<InterventionState>> responses = new LinkedHashMap<>();

  private boolean isSent;

  /** The only command, which must be given once. See {@link Intervene}. */
  public record Request(
      String name,
      boolean applies,
      @Nullable EventRef skip,
      List<Retry> retries,
      boolean discards) {
    /** Creates a request that discards nothing. */
    public Request(String name, boolean applies, @Nullable EventRef skip, List<Retry> retries) {
      this(name, applies, skip, retries, false);
    }

    int size() {
      return skip == null ? retries.size() : 1;
    }
  }

  public Intervention(ClientConfig config) {
    super(new KeeperView(config));
  }

  @Override
  protected @Nullable RequestEvent<List<InterventionState>> advance(
      Request given, In<?, ?, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    var result = resultOf(given, nowMs);
    if (result == null && (!isSent || in instanceof In.Fired) && view.manifest() != null) {
      isSent = true;
      List<Retry> portion =
          given.skip == null
              ? given.retries.subList(states.size(), states.size() + portionOf(given))
              : List.of();
      var message =
          new Intervene(
              view.client,
              states.size(),
              given.name,
              given.applies,
              given.skip,
              portion,
              given.discards);
      view.keepers().forEach(keeper -> out.send(keeper, message));
    }
    return result;
  }

  private int portionOf(Request given) {
    return Math.min(PORTION, given.size() - states.size());
  }

  @Override
  protected void onResponse(Request given, PeerId from, Response message, long nowMs) {
    if (message instanceof Refused refused) {
      onRefused(from, refused.refusal());
    } else if (message instanceof Intervened response
        && response.request() == states.size()
        && response.states().size() == portionOf(given)
        && view.counts(from, response.version())) {
      // A keeper forgets a skip as soon as a member has applied it.
      if (given.skip == null || !List.of(InterventionState.PENDING).equals(responses.get(from))) {
        responses.put(from, response.states());
      }
      if (view.isMajority(responses.keySet())
          && states.addAll(
              IntStream.range(0, portionOf(given))
                  .mapToObj(index -> agreedState(given, index))
                  .takeWhile(Optional::isPresent)
                  .flatMap(Optional::stream)
                  .toList())) {
        responses.clear();
        isSent = false;
        onProgress(nowMs);
      }
    }
  }

  private Optional<InterventionState> agreedState(Request given, int index) {
    Map<InterventionState, List<PeerId>> keepers = new EnumMap<>(InterventionState.class);
    responses.forEach(
        (keeper, portion) ->
            keepers.computeIfAbsent(portion.get(index), same -> new ArrayList<>()).add(keeper));
    return Stream.of(
            InterventionState.RESOLVED,
            InterventionState.PENDING,
            InterventionState.NO_EVENT,
            InterventionState.NO_SUBSCRIPTION,
            InterventionState.OPEN)
        .filter(keepers::containsKey)
        .filter(
            state ->
                switch (state) {
                  case RESOLVED ->
                      !given.discards || view.isMajority(keepers.getOrDefault(state, List.of()));
                  case PENDING ->
                      !given.applies
                          || given.skip != null
                          || (!given.discards
                              && view.isMajority(keepers.getOrDefault(state, List.of())));
                  case NO_EVENT, NO_SUBSCRIPTION ->
                      view.isMajority(keepers.getOrDefault(state, List.of()));
                  case OPEN -> !given.applies;
                })
        .findFirst();
  }

  private @Nullable RequestEvent<List<InterventionState>> resultOf(Request given, long nowMs) {
    if (states.size() == given.size()) {
      return new RequestEvent.Done<>(List.copyOf(states));
    }
    Refusal refusal = finalRefusal();
    if (refusal != null) {
      return RequestEvent.refused(refusal);
    }
    if (!isOverdue(nowMs)) {
      return null;
    }
    boolean isFull =
        given.applies
            && !given.discards
            && responses.values().stream()
                .anyMatch(portion -> portion.contains(InterventionState.OPEN));
    return RequestEvent.unavailable(
        isFull
            ? FailureState.MAX_RETRIES
                + " dead letters already wait for their retry; repeat the request when a consumer"
                + " has handled them"
            : "no majority of the keepers has confirmed it: " + Diagnosis.explain(view, nowMs));
  }
}
