package io.kaiku.lab.faults;

import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.ServiceRules;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Gives a {@link Participant} a leader, entities and timers, which the keepers of eu decide. It can
 * then send {@link Traffic#TIMER}, and {@link Traffic#ENTITY} on the routes of {@link #ENTITIES}.
 */
public final class Owners {
  /** The tables that must exist: that of the entities' counts, and that of the timers. */
  public static final List<String> TABLES = List.of("state", "timers");

  public static final String SERVICE = Counter.class.getSimpleName();

  /** The routes to the entities. A call blocks its sender. */
  public static final List<Participant.Route> ENTITIES =
      IntStream.range(0, 16)
          .mapToObj(key -> new Participant.Route(Traffic.ENTITY, "key-" + key))
          .toList();

  private static final Scope SCOPE = Scope.decidedIn("eu");

  public final Table<String> state;
  public final Timers<String> timers;
  public final Function<String, Counter> counters;

  private final Participant participant;
  private final List<Owner> owners = new CopyOnWriteArrayList<>();
  private final AtomicLong entities = new AtomicLong();
  private volatile @Nullable Term latestTerm;

  /** The interface of an entity. */
  public interface Counter {
    /** Counts the call with this identity. An empty one only activates the entity. */
    void add(String call);
  }

  public Owners(Participant participant) {
    this.participant = participant;
    state = participant.bus.table(TABLES.getFirst(), Codec.utf8());
    timers = participant.bus.timers(TABLES.getLast(), Codec.utf8());
    counters = participant.bus.rpc().clientByKey(Counter.class);
    participant.setSender(
        Traffic.ENTITY,
        call -> {
          counters.apply(call.target()).add(call.toString());
          return CompletableFuture.completedStage(call);
        });
    participant.setSender(
        Traffic.TIMER,
        timer -> timers.schedule(timer.toString(), Duration.ofSeconds(1), timer.toString()));
  }

  /** Becomes a candidate for the leader, the entities and the timers, and returns the three. */
  public List<Owner> own() {
    EventBus bus = participant.bus;
    owners.add(bus.lead("service.report", SCOPE, this::lead));
    ServiceRules rules =
        ServiceRules.open().withScope(SCOPE).withIdleTimeout(Duration.ofMinutes(10));
    owners.add(bus.rpc().service(Counter.class, rules).serveByKey(Entity::new));
    owners.add(
        timers.onDue(
            timer -> {
              long dueMs = timer.dueAt().toEpochMilli();
              LabEvent event =
                  timer.value().equals(timer.id()) ? LabEvent.parse(timer.id()) : LabEvent.NONE;
              participant.record(
                  Kind.HANDLED, Traffic.TIMER, event, System.currentTimeMillis() - dueMs, dueMs);
            }));
    return owners;
  }

  /** Returns the last term in which it has led. */
  public Term latestTerm() {
    return Objects.requireNonNull(latestTerm);
  }

  /** Reports the active entities, whether it leads, and how many buckets of entities it owns. */
  public void report(Worker worker) {
    if (owners.size() > 1) {
      worker.put("entities", entities);
      worker.put("leads", owners.getFirst().terms().size());
      worker.put("buckets", owners.get(1).terms().size());
    }
  }

  private void lead(Term term) {
    latestTerm = term;
    do {
      participant.record(Kind.HANDLED, Traffic.LEADER, LabEvent.NONE, term.token(), 0);
    } while (!term.awaitEnd(Duration.ofMillis(50)));
  }

  /** Keeps its count in memory, so a second object of its key would repeat a count. */
  private final class Entity implements Counter, AutoCloseable {
    private final String key;
    private final Term term;
    private long count = -1;

    Entity(String key, Term term) {
      this.key = key;
      this.term = term;
      entities.incrementAndGet();
    }

    @Override
    public void add(String call) {
      if (call.isEmpty()) {
        return;
      }
      LabEvent event = LabEvent.parse(call);
      participant.record(
          Kind.HANDLED,
          Traffic.ENTITY,
          event.target().equals(key) ? event : LabEvent.NONE,
          term.token(),
          0);
      Table<String> guarded = state.guardedBy(term);
      if (count < 0) {
        count =
            guarded
                .get(key)
                .toCompletableFuture()
                .join()
                .map(row -> Long.parseLong(row.value()))
                .orElse(0L);
      }
      guarded.put(key, Long.toString(++count)).toCompletableFuture().join();
      participant.record(Kind.HANDLED, Traffic.TABLE, event, count, 0);
    }

    @Override
    public void close() {
      entities.decrementAndGet();
    }
  }
}
