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
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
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
import java.util.concurrent.Flow;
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

  private static final String TOPIC = "orders";

  /**
   * The subscriber's buffer. It is larger than the demo's limit on outstanding deliveries, so that
   * only a slowed peer misses events.
   */
  private static final Buffer BUFFER =
      Buffer.of(Overflow.DROP_OLDEST).withEvents(256).withBytes(16L << 20).withoutOwn();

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

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  /** The fault requests from the web console that await the parent's response, oldest first. */
  private final Queue<CompletableFuture<String>> pendingRequests = new ConcurrentLinkedQueue<>();

  /** The PeerIds that the connection gater currently denies. */
  private final Set<String> cutOff = new LinkedHashSet<>();

  private final DemoLatencyHistogram latencies = new DemoLatencyHistogram();
  private volatile long slowUntilNanos = System.nanoTime();
  private long published;
  private long delivered;
  private long missed;
  private long failed;

  /** The sequence number of the first event that this peer is expected to receive. */
  private long firstExpected = Long.MAX_VALUE;

  @Override
  public Integer call() throws IOException {
    var output = outputOptions.output();
    admin.prepare();
    var unused = options.createKeyIfMissing();
    try (admin;
        var live = CommandPeer.start(options.builder(CommandPeer.LOOPBACK))) {
      var topic = topicOptions.topic(live, TOPIC);
      var unusedSubscription = topic.subscribe(BUFFER, new CountingSubscriber());
      live.announce(output, true);
      admin.startForDemo(live, (action, peers) -> requestFault(output, action, peers));
      admin.announce(output);
      var unusedFuture =
          meshed(topic).thenRun(() -> output.event(JsonFields.event("meshed"), () -> "meshed"));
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

  private void execute(Peer peer, Topic topic, String command, String argument) {
    switch (command) {
      case "publish" -> publish(topic, argument);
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

  private void publish(Topic topic, String event) {
    synchronized (this) {
      published++;
    }
    var unused =
        topic
            .publish(Bytes.utf8(nowMicros() + " " + event))
            .whenComplete((result, failure) -> onPublished(failure != null));
  }

  private synchronized void onPublished(boolean hasFailed) {
    failed += hasFailed ? 1 : 0;
  }

  private synchronized void activate(long next) {
    firstExpected = next;
  }

  private synchronized void received(Bytes event) {
    var parts = EVENT.matcher(event.utf8()); // users may also publish to this topic
    if (parts.matches() && Long.parseLong(parts.group(2)) >= firstExpected) {
      delivered++;
      latencies.add(nowMicros() - Long.parseLong(parts.group(1)));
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
                published, delivered, missed, failed, DemoLatencyHistogram.of(latencies.counts()));
        fields = JsonFields.event("report").put("report", report);
      }
      output.event(fields, () -> "");
    }
  }

  /** Returns the wall-clock time, which is comparable across the processes of one host. */
  private static long nowMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }

  private final class CountingSubscriber implements Flow.Subscriber<Received> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Received event) {
      if (slowUntilNanos - System.nanoTime() > 0) {
        LockSupport.parkNanos(SLOW_NANOS);
      }
      switch (event) {
        case TopicMessage message -> received(message.data());
        case Received.Missed(long count) -> missed(count);
      }
    }

    @Override
    public void onError(Throwable cause) {
      missed(1);
    }

    @Override
    public void onComplete() {}
  }
}
