package io.kaiku.records.actor;

import com.typesafe.config.Config;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.records.core.RecordCodec;
import io.kaiku.records.core.RecordCommand;
import io.kaiku.records.core.RecordEvent;
import io.kaiku.records.core.RecordMachine;
import io.kaiku.records.core.RecordMessage;
import io.kaiku.records.core.RecordTimer;
import io.kaiku.records.core.Renewals;
import io.kaiku.records.core.SignedEntry;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerExtension;
import io.kaiku.streams.RecordException;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Runs the {@link RecordMachine} of one peer, as the actor {@code records}. Thread-safe. */
public final class RecordModule
    extends MachineModule<RecordCommand, RecordMessage, RecordTimer, RecordEvent>
    implements PeerExtension<RecordCommand> {
  private final CompletableFuture<Peer> peer = new CompletableFuture<>();
  private final CallerQueue callers = new CallerQueue();
  private final AtomicLong requestIds = new AtomicLong();
  private final Map<Long, CompletableFuture<RecordEvent.Result>> requests =
      new ConcurrentHashMap<>();

  /** Confined to the actor. */
  private final Renewals renewals = new Renewals();

  private volatile @Nullable RecordSettings settings;
  private volatile boolean hasRun;
  private volatile boolean isStopped;
  private volatile int storedEntries;
  private volatile int storedRecords;
  private volatile int renewedSlots;

  /** Creates the module for one peer. */
  public RecordModule() {
    super("records", RecordCommand.class, List.of(RecordCodec.PROTOCOL));
  }

  @Override
  public void check(Config kaiku) {
    var unused = RecordSettings.parse(kaiku);
  }

  @Override
  public void configure(Config kaiku) {
    if (peer.isDone()) {
      throw new KaikuException.Misconfigured(
          "protocol",
          "this instance of the records module belongs to another peer",
          "call Records.protocol() for each peer");
    }
    settings = RecordSettings.parse(kaiku);
  }

  @Override
  public void started(Peer local) {
    List<Runnable> gaugeRemovers =
        List.of(
            gauge(local, "entries", () -> storedEntries),
            gauge(local, "max_entries", () -> settings().machine().maxEntries()),
            gauge(local, "records", () -> storedRecords),
            gauge(local, "renewed_slots", () -> renewedSlots));
    var unused =
        local
            .stopped()
            .whenComplete(
                (done, failure) -> {
                  isStopped = true;
                  gaugeRemovers.forEach(Runnable::run);
                  failRequests(stopped());
                });
    peer.complete(local);
  }

  private static Runnable gauge(Peer local, String what, LongSupplier value) {
    return Metrics.gauge(
        MetricNames.RECORDS, Map.of("peer", Metrics.peerTag(local.id()), "what", what), value);
  }

  /** Returns the queue through which the application's operations must pass. */
  public CallerQueue callers() {
    return callers;
  }

  /** Sends the command that is created for a new request ID, and returns its result. */
  public CompletionStage<RecordEvent.Result> request(LongFunction<RecordCommand> command) {
    long id = requestIds.incrementAndGet();
    var result = new CompletableFuture<RecordEvent.Result>();
    requests.put(id, result);
    if (isStopped) {
      failRequests(stopped());
    } else {
      send(command.apply(id));
    }
    return result;
  }

  /** Sends a command that has no result. */
  public void send(RecordCommand command) {
    var unused = peer.thenAccept(local -> local.protocol(this).tell(command));
  }

  private static KaikuException stopped() {
    return new KaikuException.Stopped("an operation on a shared record");
  }

  private void failRequests(KaikuException cause) {
    for (Long id : List.copyOf(requests.keySet())) {
      var request = requests.remove(id);
      if (request != null) {
        request.completeExceptionally(cause);
      }
    }
  }

  @Override
  protected boolean isServed() {
    // Before the settings are read, the protocol ID counts, so that a conflict is detected.
    return settings == null || settings().isServer();
  }

  @Override
  protected boolean isForAll() {
    return isServed(); // clients do not advertise the protocol
  }

  @Override
  protected Machine<RecordCommand, RecordMessage, RecordTimer, RecordEvent> machine(
      ProtocolContext context) {
    if (hasRun) {
      failRequests(
          new RecordException(
              "the actor of shared records has restarted", "see the log, and try again", true));
    }
    hasRun = true;
    Tools tools = context.tools();
    var machine =
        new RecordMachine(
            context.self().identity(),
            settings().machine(),
            renewals,
            SignedEntry::decode,
            new SplittableRandom(tools.random().nextLong()));
    if (isServed()) {
      RecordPersistence.restore(tools.notes(), machine, tools.clock().nowMs());
    }
    return (in, nowMs, out) -> {
      machine.handle(in, nowMs, out);
      storedEntries = machine.storedEntries();
      storedRecords = machine.storedRecords();
      renewedSlots = renewals.size();
    };
  }

  @Override
  protected void began(Life<RecordCommand, RecordMessage> incarnation) {
    incarnation.self().tell(new RecordCommand.Start());
  }

  @Override
  protected Carrier<RecordMessage> carrier() {
    return new RecordCarrier(
        UnaryProtocol.<RecordMessage>of(
                RecordCodec.PROTOCOL,
                RecordCodec.MAX_BYTES,
                RecordCodec::encode,
                (connection, bytes) -> RecordCodec.decodeRequest(bytes))
            .responses(
                RecordCodec.MAX_BYTES, (connection, bytes) -> RecordCodec.decodeResponse(bytes))
            .served(isServed())
            .carrier(settings().requests()));
  }

  @Override
  protected void happened(RecordEvent event, Life<RecordCommand, RecordMessage> incarnation) {
    Tools tools = incarnation.context().tools();
    switch (event) {
      case RecordEvent.FindServers lookup -> findServers(lookup);
      case RecordEvent.Result result -> complete(result);
      case RecordEvent.Warning(var kind, var text) -> {
        tools.counters().count(nameOf(kind));
        tools.log().warn("records." + nameOf(kind), incarnation.context().localPeer(), () -> text);
      }
      case RecordEvent.Counted(var metric, int times) ->
          tools.counters().count(nameOf(metric), times);
      case RecordEvent.Stored(var entry, var origin) ->
          RecordPersistence.put(tools.notes(), entry, origin);
      case RecordEvent.Removed(var slot) -> RecordPersistence.remove(tools.notes(), slot);
    }
  }

  private void findServers(RecordEvent.FindServers lookup) {
    var unused =
        peer.thenCompose(local -> local.dht(settings().dht()).nearest(lookup.key()))
            .<RecordCommand>handle(
                (servers, failure) ->
                    failure == null
                        ? new RecordCommand.ServersFound(lookup.number(), servers)
                        : new RecordCommand.LookupFailed(lookup.number(), describe(failure)))
            .thenAccept(this::send);
  }

  /** Returns the cause of a failed lookup, without the remedy that the DHT's API adds. */
  private static String describe(Throwable failure) {
    Throwable translated = ApiStages.cause(failure);
    Throwable cause = Objects.requireNonNullElse(translated.getCause(), translated);
    return Causes.describe(cause).split(";", 2)[0];
  }

  private void complete(RecordEvent.Result result) {
    var request = requests.remove(result.requestId());
    if (request == null) {
      return;
    }
    if (result instanceof RecordEvent.Failed failed) {
      request.completeExceptionally(
          new RecordException(failed.problem(), failed.remedy(), failed.isPending()));
    } else {
      request.complete(result);
    }
  }

  private static String nameOf(RecordEvent.Metric metric) {
    return metric.name().toLowerCase(Locale.ROOT).replace('_', '.');
  }

  private RecordSettings settings() {
    return Objects.requireNonNull(settings, "the module was not added with PeerBuilder.protocol");
  }
}
