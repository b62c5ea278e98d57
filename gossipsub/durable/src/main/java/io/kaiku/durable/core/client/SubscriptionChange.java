package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Defined;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Response;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates, changes, resets or deletes a named subscription at a majority of the keepers. The
 * subscription then has the resulting definition, unless a concurrent change replaces it.
 *
 * <p>A creation finds its start, and only then checks that the subscription does not exist. Its
 * start therefore precedes the completion of any concurrent creation, and whichever wins skips no
 * event that was published after one of them had completed.
 */
public final class SubscriptionChange extends RequestLoop<SubscriptionChange.Request, Definition> {

  /** The start of a subscription that receives all events that are kept. */
  public static final long BEGINNING = 0;

  /** The start of a subscription that receives only the events that are not stable yet. */
  public static final long NOW = Batch.MAX_NUMBER + 1;

  private final RandomGenerator random;
  private final Set<PeerId> responded = new HashSet<>();
  private final Map<PeerId, Generation> generations = new HashMap<>();
  private final Map<StreamId, Long> start = new TreeMap<>();

  /** The keepers that have not stored changed subjects. */
  private final Set<PeerId> ignoring = new HashSet<>();

  private @Nullable Definition definition;
  private boolean changesSubjects;
  private Phase phase = Phase.LOCATE;
  private long retryMs = Long.MIN_VALUE;

  /** What to do. */
  public enum Kind {
    /** Creates the subscription, unless it exists. */
    OPEN,
    /**
     * Does the same, and adds the subjects if they {@linkplain Definition#isExtension extend} its
     * own.
     */
    JOIN,
    /** Removes the subjects from an existing subscription. It keeps its position. */
    REMOVE_SUBJECTS,
    /** Gives an existing subscription the subjects and the options. It keeps its position. */
    REFILTER,
    /** Does the same, but moves it to a new start. */
    RECREATE,
    /** Returns an existing subscription. */
    FIND,
    /** Moves an existing subscription to a new start. It keeps its subjects. */
    RESET,
    DELETE;

    boolean creates() {
      return this == OPEN || this == JOIN;
    }
  }

  /**
   * The only command, which must be given once.
   *
   * @param options for {@link Kind#OPEN}, the {@linkplain Definition.Options text} that the
   *     subscription gets, also if it exists with the same subjects; empty to change nothing
   * @param origins for {@link Kind#OPEN}, those of a new subscription; an existing one must not
   *     have others
   */
  public record Request(
      Kind kind,
      String name,
      List<String> subjects,
      StartPoint start,
      String options,
      OriginFilter origins) {
    /** Checks the limits of the messages. */
    public Request {
      if (name.isEmpty()
          || subjects.size() > Definition.MAX_SUBJECTS
          || !Stream.concat(Stream.of(name), subjects.stream())
              .allMatch(DurableMessage::fitsText)) {
        throw new IllegalArgumentException(
            "a subscription needs a name and at most "
                + Definition.MAX_SUBJECTS
                + " subjects, each of at most "
                + DurableMessage.MAX_TEXT_BYTES
                + " bytes");
      }
      if (Bytes.utf8(options).size() > Definition.MAX_OPTIONS_BYTES) {
        throw new IllegalArgumentException(
            "the options of a subscription exceed " + Definition.MAX_OPTIONS_BYTES + " bytes");
      }
    }

    /** Creates a request that states no origins. */
    public Request(
        Kind kind, String name, List<String> subjects, StartPoint start, String options) {
      this(kind, name, subjects, start, options, OriginFilter.UNSTATED);
    }

    /** Creates a request without options. */
    public Request(Kind kind, String name, List<String> subjects, StartPoint start) {
      this(kind, name, subjects, start, "");
    }
  }

  /** Each phase needs the responses of a majority. */
  private enum Phase {
    LOCATE(0),
    CHECK(1),
    DEFINE(2),
    /** Follows a change of the subjects, which keepers before release 2.0 confirm and ignore. */
    VERIFY(3);

    /** The number of its requests. */
    final long request;

    Phase(long request) {
      this.request = request;
    }
  }

  /** Creates a change that has its own view of the keepers. */
  public SubscriptionChange(ClientConfig config, RandomGenerator random) {
    this(new KeeperView(config), random);
  }

  public SubscriptionChange(KeeperView view, RandomGenerator random) {
    super(view);
    this.random = random;
  }

  @Override
  protected void onResponse(Request given, PeerId from, Response message, long nowMs) {
    switch (message) {
      case Located response when phase == Phase.VERIFY -> {
        if (response.request() == phase.request && view.counts(from, response.version())) {
          Definition found = response.definition();
          boolean lacks = found == null || Objects.requireNonNull(definition).replaces(found);
          (lacks ? ignoring : responded).add(from);
        }
      }
      case Located response
          when response.request() == phase.request
              && phase != Phase.DEFINE
              && view.counts(from, response.version()) -> {
        responded.add(from);
        // The highest position counts, because a keeper that is catching up would start too early.
        if (phase == Phase.LOCATE) {
          response.position().forEach(this::raiseStart);
        }
        Definition found = response.definition();
        generations.put(from, found == null ? Generation.NONE : found.generation());
        if (found != null && (definition == null || found.replaces(definition))) {
          definition = found;
        }
      }
      case Defined response
          when response.request() == phase.request && view.counts(from, response.version()) ->
          responded.add(from);
      case Refused response when response.request() == phase.request ->
          onRefused(from, response.refusal());
      default -> {}
    }
  }

  private void raiseStart(StreamId stream, long last) {
    if (start.size() < DurableMessage.MAX_STREAMS || start.containsKey(stream)) {
      start.merge(stream, last, Math::max);
    }
  }

  @Override
  protected @Nullable RequestEvent<Definition> advance(
      Request given, In<?, ?, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    var result = view.manifest() == null ? null : advancePhase(given, nowMs, out);
    return result == null && isOverdue(nowMs)
        ? RequestEvent.unavailable(
            "no majority of the keepers has confirmed it: " + Diagnosis.explain(view, nowMs))
        : result;
  }

  private @Nullable RequestEvent<Definition> advancePhase(
      Request request, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    RequestEvent<Definition> result = null;
    Refusal refusal = finalRefusal();
    if (request.start.offset() > 0 && !view.isOrdered()) {
      result = RequestEvent.unavailable(Refusal.NO_OFFSETS.text());
    } else if (refusal != null) {
      result = RequestEvent.refused(refusal);
    } else if (view.blocksMajority(ignoring)) {
      result =
          new RequestEvent.Failed<>(
              Outcome.REFUSED,
              "the keepers cannot change the subjects of the subscription "
                  + request.name
                  + "; upgrade them to release 2.0");
    } else if (isUnsettled(request)) {
      // The keepers agree within a second, unless the only one that has it fails.
      if (nowMs >= retryMs) {
        responded.clear();
        generations.clear();
        definition = null;
      }
    } else if (view.isMajority(responded)) {
      result = completePhase(request, nowMs);
      phase =
          switch (phase) {
            case LOCATE -> Phase.CHECK;
            case CHECK -> Phase.DEFINE;
            case DEFINE, VERIFY -> Phase.VERIFY;
          };
      responded.clear();
      retryMs = nowMs;
    }
    if (result == null && nowMs >= retryMs) {
      retryMs = nowMs + view.retryMs(nowMs);
      DurableMessage message =
          phase == Phase.DEFINE
              ? new Define(view.client, phase.request, Objects.requireNonNull(definition))
              : new Locate(
                  view.client,
                  phase.request,
                  request.name,
                  phase == Phase.LOCATE ? request.start : StartPoint.atTime(BEGINNING));
      view.keepers().stream()
          .filter(keeper -> !responded.contains(keeper))
          .forEach(keeper -> out.send(keeper, message));
    }
    return result;
  }

  /**
   * Returns whether a subscription to be opened has been found at only a minority, where it could
   * be lost.
   */
  private boolean isUnsettled(Request given) {
    Definition found = definition;
    return given.kind.creates()
        && (phase == Phase.LOCATE || phase == Phase.CHECK)
        && found != null
        && !found.deleted()
        && !view.isMajority(
            generations.keySet().stream()
                .filter(keeper -> found.generation().equals(generations.get(keeper)))
                .toList());
  }

  private @Nullable RequestEvent<Definition> completePhase(Request given, long nowMs) {
    Definition existing = definition == null || definition.deleted() ? null : definition;
    if (phase == Phase.DEFINE && changesSubjects) {
      return null;
    } else if (phase == Phase.DEFINE || phase == Phase.VERIFY) {
      return new RequestEvent.Done<>(Objects.requireNonNull(definition));
    }
    if (given.kind == Kind.REMOVE_SUBJECTS && existing != null) {
      try {
        changeSubjects(existing, Definition.without(existing.subjects(), given.subjects), nowMs);
        return null;
      } catch (IllegalArgumentException e) {
        return new RequestEvent.Failed<>(Outcome.REFUSED, String.valueOf(e.getMessage()));
      }
    }
    if (given.kind == Kind.REFILTER && existing != null) {
      changeSubjects(
          existing.with(existing.subjects(), existing.options().with(given.options)),
          given.subjects,
          nowMs);
      return null;
    }
    if ((given.kind.creates() || given.kind == Kind.FIND) && existing != null) {
      Definition.Options known = existing.options();
      String objection = known.origins().objectionTo(given.origins, given.name);
      if (objection == null && given.kind == Kind.OPEN && given.options.isEmpty()) {
        objection = Definition.objectionToCreating(given.subjects, existing.subjects());
      }
      if (objection != null) {
        return new RequestEvent.Failed<>(Outcome.REFUSED, objection);
      }
      if (given.kind == Kind.JOIN && Definition.isExtension(given.subjects, existing.subjects())) {
        changeSubjects(existing, given.subjects, nowMs);
        return null;
      }
      if (given.options.isEmpty()
          || given.options.equals(known.text())
          || !given.subjects.equals(existing.subjects())) {
        return new RequestEvent.Done<>(existing);
      }
      if (phase == Phase.CHECK) {
        definition = existing.with(existing.subjects(), known.with(given.options));
      }
      return null;
    }
    if (!given.kind.creates() && existing == null) {
      return new RequestEvent.Failed<>(
          Outcome.NOT_FOUND, "the subscription " + given.name + " does not exist");
    }
    if (existing == null && needsOrigins() && !given.origins.isStated()) {
      return new RequestEvent.Failed<>(
          Outcome.REFUSED,
          "the topic is replicated, so the new subscription "
              + given.name
              + " must state its origins: all, if each site needs every event; own, if each event"
              + " must be handled in only one site; or the name of a site");
    }
    String named = given.origins.site();
    List<String> sites = Objects.requireNonNull(view.manifest()).site().all();
    if (existing == null && named != null && needsOrigins() && !sites.contains(named)) {
      return new RequestEvent.Failed<>(
          Outcome.REFUSED,
          named
              + " is not among its sites "
              + sites
              + "; the origins are all, own or one of those, and the events of a removed site come"
              + " only with all");
    }
    if (phase == Phase.CHECK) {
      var generation =
          new Generation(
              definition == null ? 1 : definition.generation().changes() + 1,
              view.clockMs(nowMs),
              random.nextLong());
      boolean deleted = given.kind == Kind.DELETE;
      definition =
          new Definition(
              given.name,
              generation,
              deleted,
              existing == null || given.kind == Kind.RECREATE
                  ? given.subjects
                  : existing.subjects(),
              deleted ? Collections.emptyMap() : start,
              deleted ? Bytes.EMPTY : view.config.mailboxKey().get(),
              optionsOf(given, existing));
    }
    return null;
  }

  private void changeSubjects(Definition existing, List<String> subjects, long nowMs) {
    if (phase == Phase.CHECK) {
      definition = existing.withSubjects(subjects, view.clockMs(nowMs));
      changesSubjects = true;
    }
  }

  /** Dead letters stay in their site. */
  private boolean needsOrigins() {
    return Objects.requireNonNull(view.manifest()).site().isReplicated()
        && !DeadLetterRecord.isDeadLetters(view.config.topic());
  }

  private static Definition.Options optionsOf(Request given, @Nullable Definition existing) {
    if (existing == null) {
      return new Definition.Options(0, given.options, given.origins, 0);
    }
    return switch (given.kind) {
      case DELETE -> Definition.Options.NONE;
      case RECREATE -> existing.options().with(given.options);
      default -> existing.options();
    };
  }
}
