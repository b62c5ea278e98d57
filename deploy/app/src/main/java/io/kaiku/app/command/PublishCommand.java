package io.kaiku.app.command;

import io.kaiku.app.cli.AsTyped;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.durable.BusCommand;
import io.kaiku.app.durable.DurablePublication;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.Payloads;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.app.peer.UplinkOptions;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Published;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.Audience;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Publishes each argument, or each line of stdin, as an event. */
@Command(
    name = "pub",
    description =
        "Publish lines of text as events. Succeeds if every event was sent to at least one peer, or"
            + " on a durable topic, was stored.",
    footer = {"", "Example: kaiku pub news \"hello world\" --seed eu-1.example.org:4001"})
public final class PublishCommand implements Callable<Integer> {
  private static final long PING_TIMEOUT_S = 5;
  private static final long KEEPER_POLL_MS = 500;
  private static final int MAX_IN_FLIGHT = 64;

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic.")
  private String topic = "";

  @Parameters(
      index = "1..*",
      paramLabel = "EVENT",
      converter = AsTyped.class,
      description = "The events to publish (default: one per line of stdin).")
  private List<Bytes> events = new ArrayList<>();

  @Option(
      names = "--durable",
      description =
          "Fail unless the topic's keepers store the events. Without it, the events are stored if"
              + " the topic is known to be durable.")
  private boolean durable;

  @Option(
      names = "--live",
      description = "Send the events only to running subscribers, even if the topic is durable.")
  private boolean liveOnly;

  @Option(
      names = "--wait",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "20",
      description =
          "Maximum time to wait for a subscriber, unless the events are stored (default:"
              + " ${DEFAULT-VALUE}).")
  private Duration wait = Duration.ZERO;

  @Option(
      names = "--event-key",
      paramLabel = "TEXT",
      description = "The key of the events, which names the entity that they are about.")
  private String key = "";

  @TypedOnly
  @Option(
      names = "--event-id",
      paramLabel = "ID",
      description =
          "With --durable: an ordered topic stores one event with this ID within its deduplication"
              + " window, so the command can be repeated. Further events get ID#2, ID#3 and so on.")
  private @Nullable String eventId;

  @Option(
      names = "--subject",
      paramLabel = "SUBJECT",
      description = "The subject of the events, such as eu.placed, by which subscribers filter.")
  private String subject = "";

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "A header of the events. Repeat it for more.")
  private List<String> headers = new ArrayList<>();

  @Mixin private final UplinkOptions uplink = new UplinkOptions();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  /** Limits the events in flight. Acquiring all permits makes the results of all events visible. */
  private final Semaphore permits = new Semaphore(MAX_IN_FLIGHT);

  private final Set<String> recipients = new TreeSet<>();
  private final Set<String> reachedDataCentres = new TreeSet<>();
  private long accepted;
  private long stored;
  private long failed;
  private @Nullable Throwable lastFailure;
  private volatile boolean noRecipients;

  @Override
  public Integer call() throws IOException, InterruptedException {
    topicOptions.validate();
    var meta = meta();
    if (events.stream().anyMatch(Bytes::isEmpty)) {
      throw new CommandException(
          ExitCode.USAGE,
          "an event argument is empty, perhaps because a variable is not set; to publish an empty"
              + " event, write an empty line to stdin");
    }
    if (eventId != null && (!durable || eventId.isEmpty())) {
      throw new CommandException(
          ExitCode.USAGE, "--event-id needs --durable, and an ID that is not empty");
    }
    if (liveOnly && (durable || uplink.isSet())) {
      throw new CommandException(
          ExitCode.USAGE, "--live cannot be combined with --durable or --uplink");
    }
    if (wait.toMillis() < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait must be at least 1ms");
    }
    if (uplink.isSet() && durable) {
      throw new CommandException(
          ExitCode.USAGE,
          "remove --durable: with --uplink, the uplink server stores the events of a durable topic"
              + " before it confirms them");
    }
    if (durable) {
      BusCommand.requireSeed(options);
    } else if (!options.canFindPeers() && !uplink.isSet()) {
      throw new CommandException(
          ExitCode.USAGE,
          "no peer could receive the events; specify one with --seed, or accept connections with"
              + " --listen. A ticket in KAIKU_TICKET also has seeds");
    }
    var output = outputOptions.output();
    try (var live = CommandPeer.start(uplink.configure(options.builder()))) {
      var peer = live.peer();
      if (output.isJson()) {
        live.announce(output, true);
        EventPrinter.printPeers(peer, output);
      }
      var joined = topicOptions.topic(live, topic);
      if (durable) {
        new DurablePublication(joined.durable(), meta, Objects.requireNonNullElse(eventId, ""))
            .run(new Payloads(events), output, () -> options.throwIfSeedsAreDown(peer));
        return ExitCode.OK;
      }
      requireRight(peer);
      var target = liveOnly ? joined.live() : joined;
      var notReady = awaitReceiver(peer, target);
      publishAll(target, meta);
      awaitArrival(peer);
      summarise(peer, output);
      if (failed > 0) {
        throw notReady.orElseGet(this::failure);
      }
      return ExitCode.OK;
    }
  }

  /** Fails before the wait for a subscriber, which would hide the cause. */
  private void requireRight(Peer peer) {
    var wanted = new Permission(Right.PUBLISH, topic);
    Optional<Denial> denial =
        peer.runtime()
            .trust()
            .filter(module -> !peer.runtime().isDevice())
            .map(module -> module.trust().authorizer().check(peer.id(), wanted));
    if (denial.isPresent() && !denial.get().isTemporary()) {
      throw new CommandException(ExitCode.FAILED, denial.get().text());
    }
  }

  /** Returns the metadata of all events. */
  private Meta meta() {
    try {
      var meta = EventFormat.parseMeta(key, subject, headers);
      if (!meta.equals(Meta.none())) {
        topicOptions.requireOrdered();
      }
      return meta;
    } catch (KaikuException.Misconfigured e) {
      // The error reporter would take the setting "key" for the parameter of `kaiku dht`.
      throw e.setting().equals("key")
          ? new CommandException(
              ExitCode.USAGE, String.valueOf(e.getMessage()).replace("[key]", "(--event-key)"), e)
          : e;
    }
  }

  /** Waits for a subscriber or a keeper, and returns the failure if none appears in time. */
  private Optional<RuntimeException> awaitReceiver(Peer peer, EventTopic<Bytes> target) {
    var subscribed = target.ready(1, wait).toCompletableFuture();
    while (!subscribed.isDone()) {
      var kept = Audience.isDurable(target.raw()).exceptionally(isolated -> false);
      var settled = subscribed.handle((peers, failure) -> false);
      if (kept.applyToEither(settled, isKept -> isKept).join()) {
        return Optional.empty();
      }
      settled.completeOnTimeout(false, KEEPER_POLL_MS, TimeUnit.MILLISECONDS).join();
    }
    try {
      var unused = ApiStages.join(subscribed);
      return Optional.empty();
    } catch (KaikuException.NotReady notReady) {
      if (uplink.isSet()) {
        throw notReady;
      }
      options.throwIfSeedsAreDown(peer);
      return Optional.of(notReady);
    }
  }

  /** Publishes all events and awaits their results. Stops early if an event has no recipient. */
  private void publishAll(EventTopic<Bytes> target, Meta meta) throws IOException {
    var payloads = new Payloads(events);
    for (var payload = payloads.next();
        payload != null && !noRecipients;
        payload = payloads.next()) {
      permits.acquireUninterruptibly();
      var unused =
          target
              .publish(payload, meta)
              .whenComplete(
                  (result, failure) -> {
                    onResult(result, failure);
                    permits.release();
                  });
    }
    permits.acquireUninterruptibly(MAX_IN_FLIGHT);
  }

  private synchronized void onResult(@Nullable Published result, @Nullable Throwable failure) {
    if (result == null) {
      failed++;
      lastFailure = failure == null ? null : ErrorReporter.unwrap(failure);
      noRecipients |=
          lastFailure instanceof KaikuException.Unreachable
              || lastFailure instanceof DurableException;
    } else if (result.stored().isPresent()) {
      accepted++;
      stored++;
    } else if (result.received().isEmpty() && result.sent().isEmpty()) {
      failed++;
      noRecipients = true;
      lastFailure =
          new CommandException(
              ExitCode.FAILED,
              "no peer subscribes to "
                  + topic
                  + (uplink.isSet() ? " at the uplink server" : " any more"));
    } else {
      accepted++;
      recipients.addAll(result.received());
      recipients.addAll(result.sent());
      reachedDataCentres.addAll(result.dataCentres());
    }
  }

  /**
   * Waits until the events have reached each recipient, by sending a ping behind them. Disconnected
   * peers are skipped. Stopping the peer then waits until the events have also been read, as far as
   * other libp2p implementations allow.
   */
  private void awaitArrival(Peer peer) {
    var pongs =
        recipientIds().stream()
            .map(
                recipient ->
                    peer.ping(recipient, 1, Duration.ZERO, pong -> {}).toCompletableFuture())
            .map(pong -> pong.handle((summary, failure) -> true))
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture.allOf(pongs).completeOnTimeout(null, PING_TIMEOUT_S, TimeUnit.SECONDS).join();
  }

  private List<PeerId> recipientIds() {
    var ids = new ArrayList<PeerId>();
    for (var recipient : recipients) {
      try {
        ids.add(PeerId.parse(recipient));
      } catch (MalformedException e) {
        throw new IllegalStateException("a publish result has an invalid PeerId", e);
      }
    }
    return ids;
  }

  private void summarise(Peer peer, Output output) {
    var dataCentres = new TreeSet<>(peer.dataCentres(recipientIds()).toCompletableFuture().join());
    dataCentres.addAll(reachedDataCentres);
    output.event(
        JsonFields.event("published")
            .put("topic", topic)
            .put("events", accepted + failed)
            .put("accepted", accepted)
            .put("stored", stored)
            .put("failed", failed)
            .put("peers", recipients.size())
            .put("dataCentres", dataCentres),
        () ->
            stored > 0
                ? "stored " + stored + (stored == 1 ? " event" : " events")
                : String.format(
                    Locale.ROOT,
                    "published %d %s to %d %s%s",
                    accepted,
                    accepted == 1 ? "event" : "events",
                    recipients.size(),
                    recipients.size() == 1 ? "peer" : "peers",
                    dataCentres.isEmpty() ? "" : " in " + String.join(", ", dataCentres)));
  }

  private RuntimeException failure() {
    return lastFailure instanceof RuntimeException known
        ? known
        : new CommandException(ExitCode.FAILED, failed + " events were not sent to any peer");
  }
}
