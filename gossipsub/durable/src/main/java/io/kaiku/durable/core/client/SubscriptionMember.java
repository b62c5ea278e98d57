package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One member of a named subscription. It handles the events of the buckets whose lease it owns, and
 * commits how far it has come.
 *
 * <p>Members learn of each other from the keepers, and divide the buckets by rendezvous hashing. An
 * owner finishes its handler before it gives a bucket up, and commits in the message that releases
 * the lease. The next owner gets that progress with its lease, so only a crash or a lapsed lease
 * repeats events. Only handled events are committed, so none is lost even if leases overlap.
 */
public final class SubscriptionMember
    implements Machine<
        SubscriptionMember.Command, DurableMessage, SubscriptionMember.Timer, MemberEvent> {
  private static final long TICK_MS = 250;

  /** How long the last response of a keeper counts. */
  private static final long RESPONSE_MS = 2_500;

  /** The most bytes of offsets in a heartbeat. Others follow with the next ones. */
  private static final int MAX_COMMIT_BYTES = 1 << 20;

  private final Options options;
  private final KeeperView view;
  private final SubscriptionChange opening;
  private final Dispatcher dispatcher;
  private final StreamReader reader;
  private final LeaseHolder leases;
  private final Map<PeerId, Vote> votes = new LinkedHashMap<>();

  /** When each recent heartbeat was sent. */
  private final NavigableMap<Long, Long> sentMs = new TreeMap<>();

  /**
   * The progress that a majority has not acknowledged, with the first heartbeat of the unbroken
   * series that has carried it.
   */
  private final Map<StreamId, Commit> uncommitted = new LinkedHashMap<>();

  private @Nullable Definition definition;

  /** The buckets that rendezvous hashing assigns to this member. */
  private long share;

  /** The owned buckets that are given up as soon as their handler has returned. */
  private long leaving;

  /** Heartbeats are numbered after the requests of the opening. */
  private long lastRequest = 10;

  /** When a keeper was last known to have this generation. */
  private long confirmedMs;

  private long usedMs;
  private long finalRequest = Long.MAX_VALUE;
  private long waitingSinceMs = Long.MAX_VALUE;
  private boolean stopsWhenCaughtUp;

  /** Whether it has stopped for that reason. Its last heartbeats then count as reading. */
  private boolean hasCaughtUp;

  private boolean stopping;
  private boolean ended;

  /**
   * The options of a member.
   *
   * @param subjects the patterns of the filter, in their natural order; all members must have the
   *     same
   * @param filter returns whether an event with a subject is handled
   * @param startMs where the subscription starts if this member creates it; see {@link
   *     SubscriptionChange.Request}
   * @param maxAttempts the failed calls after which an event becomes a dead letter
   * @param backoffMs the delay after the first failed call; it doubles up to a minute
   * @param role see {@link Heartbeat}; a long one is cut
   */
  public record Options(
      String name,
      List<String> subjects,
      Predicate<String> filter,
      long startMs,
      int concurrency,
      int maxAttempts,
      long backoffMs,
      String role) {
    public Options {
      role = role.substring(0, Math.min(role.length(), Heartbeat.MAX_ROLE_CHARS));
    }

    /** Creates the options of an ordinary handler. */
    public Options(
        String name,
        List<String> subjects,
        Predicate<String> filter,
        long startMs,
        int concurrency,
        int maxAttempts,
        long backoffMs) {
      this(name, subjects, filter, startMs, concurrency, maxAttempts, backoffMs, "");
    }
  }

  /** An input from the application. */
  public sealed interface Command {}

  /** Joins the subscription. It must be the first input. */
  public record Start() implements Command {}

  /**
   * The result of a {@link MemberEvent.Task}.
   *
   * @param succeeded how many of its calls have succeeded; 1 for a success of any other task
   * @param failure why the next one has failed, or null if it is to be handed out again as it was
   */
  public record Finished(long ticket, int succeeded, @Nullable Failure failure)
      implements Command {}

  /**
   * Why a call or a task has failed.
   *
   * @param permanent whether another attempt cannot help, as for an event that cannot be decoded
   */
  public record Failure(String cause, boolean permanent) {}

  /** Finishes the running tasks, commits, and releases the leases. */
  public record Stop() implements Command {}

  /**
   * Stops the member once it owns all buckets and has handled the events that a majority of the
   * keepers has announced. That does not happen while the subscription has another member.
   */
  public record StopWhenCaughtUp() implements Command {}

  /** The only timer. */
  public enum Timer {
    TICK
  }

  private record Commit(BucketOffsets offsets, long sinceRequest) {}

  /** The latest response of a keeper, and the latest heartbeat whose progress it has stored. */
  private record Vote(
      long receivedMs,
      long committed,
      List<Long> members,
      @Nullable Refusal refusal,
      @Nullable Refusal commitRefusal) {}

  /** Creates a member. */
  public SubscriptionMember(ClientConfig config, Options options, RandomGenerator random) {
    this(config, options, random, null);
  }

  /**
   * Creates a member for a small device.
   *
   * @param pacer reduces the wants of each request for a page, and keeps those that come first
   */
  public SubscriptionMember(
      ClientConfig config,
      Options options,
      RandomGenerator random,
      @Nullable UnaryOperator<Read> pacer) {
    this.options = options;
    this.view = new KeeperView(config);
    this.opening = new SubscriptionChange(view, random);
    this.dispatcher = new Dispatcher(options);
    this.reader = new StreamReader(config, view, dispatcher, pacer);
    this.leases = new LeaseHolder(view);
  }

  @Override
  public void handle(
      In<Command, DurableMessage, Timer> in,
      long nowMs,
      Outbox<DurableMessage, Timer, MemberEvent> out) {
    if (ended) {
      return;
    }
    dispatcher.deactivate(leases.expire(nowMs));
    boolean isTick =
        in instanceof In.Fired
            || (in instanceof In.Do(Command command) && command instanceof Start);
    view.observe(in, nowMs, out);
    switch (in) {
      case In.Do(Start start) ->
          opening.begin(
              new SubscriptionChange.Request(
                  SubscriptionChange.Kind.OPEN, options.name, options.subjects, options.startMs));
      case In.Do(Finished result) -> dispatcher.onFinished(result, nowMs);
      case In.Do(Stop stop) -> stopping = true;
      case In.Do(StopWhenCaughtUp stop) -> stopsWhenCaughtUp = true;
      case In.Received(PeerId from, DurableMessage message) -> onMessage(from, message, nowMs, out);
      case In.PeerDown(PeerId peer) -> reader.onDisconnected(peer);
      default -> {}
    }
    if (isTick) {
      out.after(TICK_MS, Timer.TICK);
      view.tick(nowMs, out);
      reader.tick(nowMs, dispatcher::forget);
      updateShare(nowMs);
      reportWaiting(nowMs, out);
    }
    if (definition == null) {
      open(nowMs, out);
    }
    if (definition != null && !ended) {
      work(definition, isTick, nowMs, out);
    }
  }

  /**
   * Returns a time before which the keepers hold no events. It is one retention before their
   * horizon, because a store deletes a segment only when its newest event has expired.
   */
  public long expiredMs() {
    Manifest manifest = view.manifest();
    return manifest == null ? 0 : reader.horizonMs() - manifest.retention().maxAgeMs();
  }

  private void reportWaiting(long nowMs, Outbox<DurableMessage, Timer, MemberEvent> out) {
    String commitProblem = commitProblem();
    if (waitingSinceMs > nowMs || (isAvailable(nowMs) && commitProblem == null)) {
      waitingSinceMs = nowMs;
    } else if (nowMs - waitingSinceMs >= KeeperView.PATIENCE_MS) {
      waitingSinceMs = nowMs;
      out.emit(
          new MemberEvent.Waiting(commitProblem == null ? view.explain(nowMs) : commitProblem));
    }
  }

  /** Returns why no majority of the keepers stores the member's progress, or null. */
  private @Nullable String commitProblem() {
    if (view.isMajority(voters(vote -> vote.commitRefusal == null))) {
      return null;
    }
    return votes.values().stream()
        .map(Vote::commitRefusal)
        .filter(Objects::nonNull)
        .findFirst()
        .map(
            refusal ->
                "its position is not stored, so handled events can be repeated, because "
                    + refusal.text())
        .orElse(null);
  }

  private void open(long nowMs, Outbox<DurableMessage, Timer, MemberEvent> out) {
    SubscriptionChange.Result result = stopping ? null : opening.step(nowMs, out);
    if (stopping) {
      end(new MemberEvent.Stopped(), out);
    } else if (result instanceof SubscriptionChange.Rejected(String cause, boolean isDenied)) {
      end(new MemberEvent.Failed(cause, isDenied), out);
    } else if (result instanceof SubscriptionChange.Done(Definition opened)) {
      confirmedMs = nowMs;
      adopt(opened, out);
      if (!ended) {
        out.emit(new MemberEvent.Ready());
        heartbeat(opened, nowMs, out);
      }
    }
  }

  private void adopt(Definition next, Outbox<DurableMessage, Timer, MemberEvent> out) {
    definition = next;
    dispatcher.reset(next.start());
    uncommitted.clear();
    leaving = leases.owned();
    leases.release(leases.claimed() & ~leaving);
    if (next.deleted()) {
      end(new MemberEvent.Failed("the subscription " + options.name + " has been deleted"), out);
    } else if (!next.subjects().equals(options.subjects)) {
      end(
          new MemberEvent.Failed(
              "the subscription "
                  + options.name
                  + " filters by the subjects "
                  + next.subjects()
                  + ", but this member by "
                  + options.subjects
                  + "; use the same ones, or another name"),
          out);
    }
  }

  private void onMessage(
      PeerId from,
      DurableMessage message,
      long nowMs,
      Outbox<DurableMessage, Timer, MemberEvent> out) {
    switch (message) {
      case Page page -> reader.onPage(from, page, nowMs);
      case PagePart part -> reader.onPart(from, part, nowMs);
      case Grant grant when grant.client() == view.client && view.counts(from, grant.version()) ->
          onGrant(from, grant, nowMs, out);
      case Refused refused
          when definition != null
              && refused.client() == view.client
              && view.keepers().contains(from) ->
          onRefused(from, refused.refusal(), nowMs, out);
      default -> opening.onResponse(from, message);
    }
  }

  private void onRefused(
      PeerId from, Refusal refusal, long nowMs, Outbox<DurableMessage, Timer, MemberEvent> out) {
    votes.put(from, new Vote(nowMs, 0, List.of(), refusal, null));
    if ((refusal == Refusal.DENIED || refusal.general() == Refusal.TOO_MANY)
        && view.blocksMajority(
            voters(vote -> vote.refusal != null && vote.refusal.general() == refusal.general()))) {
      end(
          new MemberEvent.Failed(
              "the keepers refuse, because " + refusal.text(), refusal == Refusal.DENIED),
          out);
    }
  }

  private void onGrant(
      PeerId from, Grant grant, long nowMs, Outbox<DurableMessage, Timer, MemberEvent> out) {
    Long requestMs = sentMs.get(grant.request());
    Manifest manifest = view.manifest();
    if (definition == null || manifest == null || requestMs == null) {
      return;
    }
    if (grant.otherRole() != null) {
      out.emit(new MemberEvent.RolesDiffer(options.role, grant.otherRole()));
    }
    Definition newer = grant.definition();
    if (newer != null && newer.generation().replaces(definition.generation())) {
      adopt(newer, out);
    }
    Progress progress = grant.progress();
    boolean isCurrent = progress.generation().equals(definition.generation());
    long committed =
        Math.max(
            isCurrent && grant.commitRefusal() == null ? grant.request() : 0,
            votes.containsKey(from) ? Objects.requireNonNull(votes.get(from)).committed : 0);
    votes.put(
        from, new Vote(nowMs, committed, grant.leases().members(), null, grant.commitRefusal()));
    reader.onHorizon(from, grant.horizonMs());
    if (isCurrent) {
      confirmedMs = nowMs;
      usedMs = Math.max(usedMs, progress.usedMs());
      dispatcher.onProgress(progress.offsets());
    } else if (nowMs - confirmedMs > RESPONSE_MS) {
      // No keeper reports this generation of the subscription, so their stores have lost its
      // definition. They grant no lease until it is sent again.
      out.send(from, new Define(view.client, lastRequest, definition));
    }
    long gained =
        leases.onGrant(from, grant.leases(), grant.request(), requestMs, lastRequest + 1, nowMs);
    if (leases.owned() != 0 && isCurrent && usedMs < expiredMs()) {
      end(
          new MemberEvent.Failed(
              "the subscription "
                  + options.name
                  + " has not read for so long that the keepers no longer know what it has"
                  + " missed; reset it"),
          out);
    } else if (gained != 0) {
      dispatcher.activate(gained);
      reader.rewind();
    }
    uncommitted
        .values()
        .removeIf(commit -> view.isMajority(voters(vote -> vote.committed >= commit.sinceRequest)));
    if (uncommitted.isEmpty() && view.isMajority(voters(vote -> vote.committed >= finalRequest))) {
      end(new MemberEvent.Stopped(), out);
    }
    String commitProblem = grant.request() >= finalRequest ? commitProblem() : null;
    if (commitProblem != null) {
      end(new MemberEvent.Failed(commitProblem), out);
    }
    updateShare(nowMs);
  }

  private List<PeerId> voters(Predicate<Vote> condition) {
    return votes.entrySet().stream()
        .filter(entry -> condition.test(entry.getValue()))
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * A member that does not hear a majority could not use a lease, so it must not keep others from
   * getting one.
   */
  private boolean isAvailable(long nowMs) {
    return !stopping
        && view.isMajority(
            voters(vote -> vote.refusal == null && nowMs - vote.receivedMs <= RESPONSE_MS));
  }

  private void updateShare(long nowMs) {
    votes.keySet().retainAll(view.keepers());
    if (!isAvailable(nowMs)) {
      // It keeps what it owns until that lapses, because the keepers may respond again before.
      share = leases.owned();
      return;
    }
    long[] others =
        votes.values().stream()
            .filter(vote -> nowMs - vote.receivedMs <= RESPONSE_MS)
            .flatMap(vote -> vote.members.stream())
            .mapToLong(Long::longValue)
            .distinct()
            .toArray();
    share = 0;
    for (int bucket = 0; bucket < BucketOffsets.BUCKETS; bucket++) {
      boolean isFirst = true;
      for (long other : others) {
        isFirst &= rank(other, bucket) >= rank(view.client, bucket);
      }
      share |= isFirst ? 1L << bucket : 0;
    }
  }

  private static long rank(long member, int bucket) {
    long mixed = (member + bucket * 0x9e3779b97f4a7c15L) * 0xbf58476d1ce4e5b9L;
    return (mixed ^ (mixed >>> 29)) * 0x94d049bb133111ebL;
  }

  private void work(
      Definition current,
      boolean isTick,
      long nowMs,
      Outbox<DurableMessage, Timer, MemberEvent> out) {
    dispatcher.deactivate(leases.expire(nowMs));
    if (stopsWhenCaughtUp && dispatcher.isIdleInAllBuckets() && reader.isCaughtUp()) {
      hasCaughtUp = true;
      stopping = true;
    }
    long wanted = stopping ? 0 : share;
    long claimedBefore = leases.claimed();
    leaving = (leaving | ~wanted) & leases.owned();
    dispatcher.deactivate(leaving);
    leases.release((leaving & ~dispatcher.busy()) | (leases.claimed() & ~leases.owned() & ~wanted));
    leaving &= leases.owned();
    boolean released = leases.claimed() != claimedBefore;
    long missing = wanted & ~leases.claimed() & ~dispatcher.busy();
    // A bucket is not claimed in the step that releases it, so that the keepers see the release.
    leases.claim(released ? 0 : missing, lastRequest + 1, nowMs);
    boolean isFinal =
        stopping
            && leases.claimed() == 0
            && dispatcher.busy() == 0
            && finalRequest == Long.MAX_VALUE;
    if (isTick || released || missing != 0 || isFinal) {
      heartbeat(current, nowMs, out);
    }
    finalRequest = isFinal ? lastRequest : finalRequest;
    reader.request(nowMs, out);
    dispatcher.start(leases, nowMs, out::emit);
  }

  private void heartbeat(
      Definition current, long nowMs, Outbox<DurableMessage, Timer, MemberEvent> out) {
    sentMs.put(++lastRequest, nowMs);
    sentMs.values().removeIf(earlierMs -> nowMs - earlierMs > Leases.DURATION_MS);
    dispatcher
        .takeProgress()
        .forEach((stream, offsets) -> uncommitted.put(stream, new Commit(offsets, Long.MAX_VALUE)));
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>();
    long bytes = 0;
    for (var entry : uncommitted.entrySet()) {
      Commit commit = entry.getValue();
      bytes += commit.offsets.maxEncodedSize();
      boolean fits = bytes <= MAX_COMMIT_BYTES;
      entry.setValue(
          new Commit(
              commit.offsets, fits ? Math.min(commit.sinceRequest, lastRequest) : Long.MAX_VALUE));
      if (fits) {
        offsets.put(entry.getKey(), commit.offsets);
      }
    }
    var heartbeat =
        new Heartbeat(
            view.client,
            lastRequest,
            options.name,
            current.generation(),
            isAvailable(nowMs),
            hasCaughtUp || (leases.owned() != 0 && reader.takeHasRead()),
            leases.claims(),
            offsets,
            options.role);
    view.keepers().forEach(keeper -> out.send(keeper, heartbeat));
  }

  private void end(MemberEvent event, Outbox<DurableMessage, Timer, MemberEvent> out) {
    if (!ended) {
      ended = true;
      out.emit(event);
    }
  }
}
