package io.kaiku.app.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.admin.AdminService;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.overlay.core.Durations;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.observe.BusObserver.Observation;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Topic;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashSet;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * The child process of one demo peer. It executes the commands on its stdin, mostly to publish an
 * event with a timestamp and a sequence number, and reports the events that it receives.
 */
@Command(name = "demo-member", hidden = true, description = "Run one peer of the demo.")
public final class DemoPeerCommand implements Callable<Integer> {
  /** How long an injected slowdown or disconnection lasts. */
  static final long FAULT_MS = 10_000;

  /**
   * The command that publishes an event of the {@link DemoWarmUp}, and the header of that event.
   */
  static final String WARM_UP = "warm-up";

  private static final String TOPIC = "orders";

  /** The time that a slowed subscriber spends on each event. */
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final String DENIED = "kaiku.swarm.gater.deny-peers.";
  private static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /**
   * The format of an event: the timestamp in microseconds, the sequence number, and the payload.
   */
  private static final Pattern EVENT =
      Pattern.compile("(\\d{1,18}) (\\d{1,18}) .*", Pattern.DOTALL);

  @Option(names = "--others", description = "The number of other subscribers to wait for.")
  private int others = DemoCommand.PEERS - 1;

  @Option(names = "--as-border", description = "Be a border node, although the network is open.")
  private boolean asBorder;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  /** The fault requests from the web console that await the parent's response, oldest first. */
  private final Queue<CompletableFuture<String>> pendingRequests = new ConcurrentLinkedQueue<>();

  /** The PeerIds that the connection gater currently denies. */
  private final Set<String> cutOff = new LinkedHashSet<>();

  private final DeliveryCounter deliveries = new DeliveryCounter();
  private final long[] warmUpLatencies = new long[Durations.BUCKETS];
  private final long[] latencies = new long[Durations.BUCKETS];
  private volatile long slowUntilNanos = System.nanoTime();
  private long published;
  private long missed;
  private long failed;

  @Override
  public Integer call() throws IOException {
    var output = outputOptions.output();
    admin.prepare();
    var unused = options.createKeyIfMissing();
    var builder = options.builder(CommandPeer.LOOPBACK);
    if (!admin.isEnabled()) {
      builder.observer(operation -> Observation.NONE); // for the console's view of services
    }
    if (asBorder) {
      builder.config("kaiku.border.enabled = on");
    }
    try (admin;
        var live = CommandPeer.start(builder)) {
      var topic = topicOptions.topic(live, TOPIC);
      var unusedSubscription =
          topic
              .consumer()
              .buffer(Buffer.spilling().withoutOwn())
              .onMissed(this::missed)
              .start(this::handle);
      DemoCalls.start(EventBus.of(live.peer()));
      live.announce(output, true);
      if (admin.isEnabled()) {
        // The web console lists the durable topics that its node uses.
        var unusedTopic = live.peer().topic(CatchUpDemo.TOPIC);
      }
      admin.startForDemo(live, (action, peers) -> requestFault(output, action, peers));
      admin.announce(output);
      var unusedFuture =
          meshed(topic.raw())
              .thenRun(() -> output.event(JsonFields.event("meshed"), () -> "meshed"));
      Thread.ofPlatform().daemon().name("demo-report").start(() -> reportForever(output));
      try (var lines =
          new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
        for (var line = lines.readLine(); line != null; line = lines.readLine()) {
          var words = line.split(" ", 2);
          execute(live.peer(), topic, words[0], words[words.length - 1]);
        }
      }
      return ExitCode.OK;
    }
  }

  private void execute(Peer peer, EventTopic<Bytes> topic, String command, String argument) {
    switch (command) {
      case "publish", WARM_UP ->
          publish(topic, peer.dataCentre(peer.id()), argument, command.equals(WARM_UP));
      case "take" -> activate(Long.parseLong(argument));
      case "slow" -> slowUntilNanos = System.nanoTime() + FAULT_MS * 1_000_000;
      case "cut" -> Thread.ofVirtual().start(() -> cutOff(peer, argument));
      case "answer" -> pendingRequests.remove().complete(argument);
      default -> throw new IllegalArgumentException(command);
    }
  }

  /**
   * Forwards a fault request to the parent process. Completes with the reason for rejecting it, or
   * with an empty string.
   */
  private CompletionStage<String> requestFault(Output output, String action, JsonNode peers) {
    var response = new CompletableFuture<String>();
    synchronized (pendingRequests) { // the parent responds in request order
      pendingRequests.add(response);
      output.event(
          JsonFields.event("order")
              .put("action", action)
              .put("peer", peers.path("peer").asText())
              .put("other", peers.path("other").asText()),
          () -> "");
    }
    return response;
  }

  /** Makes the connection gater deny a peer for {@link #FAULT_MS}. */
  private void cutOff(Peer peer, String other) {
    updateGater(peer, () -> cutOff.add(other));
    CompletableFuture.delayedExecutor(FAULT_MS, TimeUnit.MILLISECONDS)
        .execute(() -> updateGater(peer, () -> cutOff.remove(other)));
  }

  /** Changes the deny list by reloading the settings, as an operator would. */
  private void updateGater(Peer peer, Runnable change) {
    synchronized (cutOff) {
      change.run();
      System.getProperties().keySet().removeIf(key -> key.toString().startsWith(DENIED));
      int number = 0;
      for (var denied : cutOff) {
        System.setProperty(DENIED + number++, denied);
      }
      var unused = peer.reload();
    }
  }

  /** Completes when enough peers subscribe to the topic and the mesh is not empty. */
  private CompletableFuture<Void> meshed(Topic topic) {
    var meshed = new CompletableFuture<Void>();
    var registration =
        topic.onPeers(
            now -> {
              if (now.peers().size() >= others && !now.mesh().isEmpty()) {
                meshed.complete(null);
              }
            });
    return meshed.whenComplete((nothing, failure) -> registration.close());
  }

  /** Publishes an event, which consists of its number, a space and its payload. */
  private void publish(EventTopic<Bytes> topic, String dataCentre, String event, boolean isWarmUp) {
    var meta =
        Meta.key("order-" + event.split(" ", 2)[0])
            .subject(dataCentre + ".placed")
            .header("origin", "demo");
    var unused =
        topic
            .publish(
                Bytes.utf8(nowMicros() + " " + event),
                isWarmUp ? meta.header(WARM_UP, "true") : meta)
            .whenComplete((result, failure) -> onPublished(failure != null));
  }

  private synchronized void onPublished(boolean hasFailed) {
    published++;
    failed += hasFailed ? 1 : 0;
  }

  private synchronized void activate(long next) {
    deliveries.expectFrom(next);
  }

  private void handle(Message<Bytes> message) {
    if (slowUntilNanos - System.nanoTime() > 0) {
      LockSupport.parkNanos(SLOW_NANOS);
    }
    received(message);
  }

  private synchronized void received(Message<Bytes> message) {
    var parts = EVENT.matcher(message.value().utf8());
    // Users may also publish to this topic.
    if (message.header("origin").orElse("").equals("demo")
        && parts.matches()
        && deliveries.add(message.from() + message.epoch(), Long.parseLong(parts.group(2)))) {
      long[] counts = message.header(WARM_UP).isPresent() ? warmUpLatencies : latencies;
      counts[Durations.bucketOf(1_000 * (nowMicros() - Long.parseLong(parts.group(1))))]++;
    }
  }

  private synchronized void missed(long count) {
    missed += count;
  }

  private void reportForever(Output output) {
    while (!output.isBroken()) {
      LockSupport.parkNanos(REPORT_NANOS);
      JsonFields fields;
      synchronized (this) {
        var report =
            new DemoStats(
                published,
                deliveries.delivered(),
                missed,
                deliveries.duplicated(),
                deliveries.reordered(),
                failed,
                Durations.of(warmUpLatencies),
                Durations.of(latencies));
        fields = JsonFields.event("report").put("report", report);
      }
      output.event(fields, () -> "");
    }
  }

  /** Returns the wall-clock time, which is comparable across the processes of one host. */
  private static long nowMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }
}
