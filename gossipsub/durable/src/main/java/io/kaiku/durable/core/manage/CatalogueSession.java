package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs one of the {@link CatalogueOperations} or {@link GroupOperations}. An operation is a chain
 * of waits and requests, each of which names its continuation. The session repeats a request, at
 * the members of a group in turn, until it is decided or ten seconds have passed.
 *
 * @param <R> the result
 */
public final class CatalogueSession<R>
    implements Machine<CatalogueSession.Operation<R>, DurableMessage, Tick, RequestEvent<R>> {

  private static final long RETRY_MS = 1_000;

  /** How long an operation waits for keepers that it can do without. */
  private static final long GRACE_MS = 3_000;

  private static final int MAX_CONFLICTS = 100;

  final GroupSurvey survey;
  final String topic;

  /** The defaults of the keepers that have last said that they lack the topic. */
  Optional<TopicSpec> defaults = Optional.empty();

  /** A random number that is not 0. */
  final long client;

  private final List<RequestEvent<R>> events = new ArrayList<>();
  private @Nullable Wait wait;
  private @Nullable Call call;
  private long lastRequest = GroupSurvey.REQUEST;
  private long nowMs;
  private long stepBeganMs;
  private String progress = "";
  private int conflicts;
  private boolean ended;

  /** The only command, which must be given once. */
  @FunctionalInterface
  public interface Operation<R> {
    void begin(CatalogueSession<R> session);
  }

  private record Wait(BooleanSupplier condition, Runnable next) {}

  private static final class Call {
    final Supplier<List<PeerId>> keepers;
    final CatalogueRequest request;
    final Consumer<CatalogueReply> next;
    final Set<PeerId> asked = new LinkedHashSet<>();
    long dueMs = Long.MIN_VALUE;
    int attempts;
    String obstacle = "";

    Call(Supplier<List<PeerId>> keepers, CatalogueRequest request, Consumer<CatalogueReply> next) {
      this.keepers = keepers;
      this.request = request;
      this.next = next;
    }
  }

  /** Creates a session about the configuration's topic, or about all topics if that is empty. */
  public CatalogueSession(ClientConfig config) {
    this.survey = new GroupSurvey(config);
    this.topic = config.topic();
    this.client = config.id();
  }

  @Override
  public void handle(
      In<Operation<R>, DurableMessage, Tick> in,
      long stepMs,
      Outbox<DurableMessage, Tick, RequestEvent<R>> out) {
    if (ended) {
      return;
    }
    nowMs = stepMs;
    survey.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Operation<R> operation) -> operation.begin(this);
      case In.Received(PeerId from, Managed response)
          when response.client() == client && response.request() == lastRequest ->
          onReply(from, response.body());
      case In.PeerUp(PeerId peer, PeerLink link) when call != null && call.asked.contains(peer) ->
          call.dueMs = nowMs;
      default -> {}
    }
    if (in instanceof In.Do || in instanceof In.Fired) {
      out.after(Tick.INTERVAL_MS, Tick.TICK);
      survey.tick(nowMs, out);
    }
    advance(out);
    events.forEach(out::emit);
    events.clear();
  }

  private void onReply(PeerId from, CatalogueReply reply) {
    Call current = call;
    if (current == null || !current.asked.contains(from)) {
      return;
    }
    if (reply.outcome() == Outcome.UNAVAILABLE) {
      current.obstacle = reply.text();
      current.dueMs = Math.min(current.dueMs, nowMs + Tick.INTERVAL_MS);
    } else {
      call = null;
      current.next.accept(reply);
    }
  }

  private void advance(Outbox<DurableMessage, Tick, RequestEvent<R>> out) {
    while (wait != null && wait.condition.getAsBoolean()) {
      Runnable next = wait.next;
      wait = null;
      next.run();
    }
    boolean isLate = nowMs - stepBeganMs >= KeeperView.PATIENCE_MS;
    if (wait != null && isLate) {
      fail(Outcome.UNAVAILABLE, survey.explain());
    } else if (call != null && isLate) {
      fail(
          Outcome.UNAVAILABLE,
          call.obstacle.isEmpty() ? survey.explainSilence(call.asked) : call.obstacle);
    } else if (call != null && nowMs >= call.dueMs) {
      List<PeerId> keepers = call.keepers.get();
      PeerId keeper = keepers.get(call.attempts++ % keepers.size());
      call.asked.add(keeper);
      call.dueMs = nowMs + RETRY_MS;
      out.send(keeper, new Manage(client, lastRequest, call.request));
    }
  }

  void await(BooleanSupplier condition, Runnable next) {
    stepBeganMs = nowMs;
    wait = new Wait(condition, next);
  }

  /** Returns whether all keepers have had their chance to answer during the present wait. */
  boolean isGraceOver() {
    return nowMs - stepBeganMs >= GRACE_MS;
  }

  /** Sends a request to the group of a keeper, or to that keeper if it is in none. */
  void askGroup(PeerId member, CatalogueRequest request, Consumer<CatalogueReply> next) {
    begin(member, new Call(() -> survey.membersWith(member, nowMs), request, next));
  }

  /** Sends a request to one keeper, and never to another. */
  void askKeeper(PeerId keeper, CatalogueRequest request, Consumer<CatalogueReply> next) {
    begin(keeper, new Call(() -> List.of(keeper), request, next));
  }

  private void begin(PeerId keeper, Call next) {
    survey.add(keeper);
    stepBeganMs = nowMs;
    lastRequest++;
    call = next;
  }

  /** Reports the progress if it is new, and continues after a pause. */
  void poll(String text, Runnable next) {
    if (!text.isEmpty() && !text.equals(progress)) {
      progress = text;
      events.add(new RequestEvent.Progress<>(text));
    }
    await(() -> nowMs - stepBeganMs >= Tick.INTERVAL_MS / 2, next);
  }

  /** Returns whether a reply calls for reading and changing again. */
  boolean shouldRepeat(CatalogueReply reply) {
    return reply.outcome() == Outcome.CONFLICT && ++conflicts <= MAX_CONFLICTS;
  }

  /** Returns whether a reply reports success, and otherwise fails the operation. */
  boolean requireDone(CatalogueReply reply) {
    if (reply.outcome() != Outcome.DONE) {
      fail(reply.outcome(), reply.text());
    }
    return !ended;
  }

  /** Continues with a part of a successful reply, or fails the operation. */
  <V> void require(CatalogueReply reply, Optional<V> part, Consumer<V> next) {
    if (requireDone(reply)) {
      part.ifPresentOrElse(
          next, () -> fail(Outcome.REFUSED, "the keeper's response is incomplete"));
    }
  }

  void complete(R result) {
    ended = true;
    events.add(new RequestEvent.Done<>(result));
  }

  void fail(Outcome outcome, String cause) {
    ended = true;
    events.add(new RequestEvent.Failed<>(outcome, cause));
  }
}
