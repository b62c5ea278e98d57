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
 * A peer of the demo, started by it: it does what the lines of the standard input say, which is
 * mostly to publish an event with the time and its number, and counts the events of others.
 */
@Command(name = "demo-member", hidden = true, description = "A peer of the demo.")
public final class DemoPeerCommand implements Callable<Integer> {
  /** For how long people can make a peer slow, or cut it off from another one. */
  static final long TROUBLE_MS = 10_000;

  private static final String TOPIC = "orders";

  /** More than the demo has under way, so that only who is made slow misses events. */
  private static final Buffer BUFFER =
      Buffer.of(Overflow.DROP_OLDEST).withEvents(256).withBytes(16L << 20).withoutOwn();

  /** How long a slow subscriber takes for an event. */
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private static final String DENIED = "kaiku.swarm.gater.deny-peers.";
  private static final long REPORT_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The time in microseconds and the number, before what was published. */
  private static final Pattern EVENT =
      Pattern.compile("(\\d{1,18}) (\\d{1,18}) .*", Pattern.DOTALL);

  @Option(names = "--others", description = "How many others make the mesh.")
  private int others = DemoCommand.PEERS - 1;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final OutputOptions console = new OutputOptions();

  /** What people want to break by the page, until the demo says what is in the way. */
  private final Queue<CompletableFuture<String>> asked = new ConcurrentLinkedQueue<>();

  /** Whom the gater denies. */
  private final Set<String> cutOff = new LinkedHashSet<>();

  private final DemoLatencyHistogram latencies = new DemoLatencyHistogram();
  private volatile long slowUntilNanos = System.nanoTime();
  private long published;
  private long delivered;
  private long missed;
  private long failed;

  /** The number of the first event that is expected here. */
  private long first = Long.MAX_VALUE;

  @Override
  public Integer call() throws IOException {
    var output = console.output();
    admin.prepare();
    var unused = options.createKeyIfMissing();
    try (admin;
        var live = CommandPeer.start(options.peer(CommandPeer.LOOPBACK))) {
      var topic = topicOptions.topic(live, TOPIC);
      var unusedSubscription = topic.subscribe(BUFFER, new Counting());
      live.announce(output, true);
      admin.startBreakable(live, (action, peers) -> ask(output, action, peers));
      admin.announce(output);
      var unusedStage =
          meshed(topic).thenRun(() -> output.event(JsonFields.event("meshed"), () -> "meshed"));
      Thread.ofPlatform().daemon().name("demo-report").start(() -> reportForever(output));
      try (var lines =
          new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
        for (var line = lines.readLine(); line != null; line = lines.readLine()) {
          var words = line.split(" ", 2);
          follow(live.peer(), topic, words[0], words[words.length - 1]);
        }
      }
      return ExitCode.OK;
    }
  }

  private void follow(Peer peer, Topic topic, String order, String what) {
    switch (order) {
      case "publish" -> publish(topic, what);
      case "take" -> take(Long.parseLong(what));
      case "slow" -> slowUntilNanos = System.nanoTime() + TROUBLE_MS * 1_000_000;
      case "cut" -> Thread.ofVirtual().start(() -> cutOff(peer, what));
      case "answer" -> asked.remove().complete(what);
      default -> throw new IllegalArgumentException(order);
    }
  }

  /** Hands on what people want to break, and answers what is in the way, or nothing. */
  private CompletionStage<String> ask(Output output, String action, JsonNode peers) {
    var answer = new CompletableFuture<String>();
    synchronized (asked) { // the demo answers in order
      asked.add(answer);
      output.event(
          JsonFields.event("order")
              .put("action", action)
              .put("peer", peers.path("peer").asText())
              .put("other", peers.path("other").asText()),
          () -> "");
    }
    return answer;
  }

  /** Has the gater deny another peer for a while. */
  private void cutOff(Peer peer, String other) {
    gate(peer, () -> cutOff.add(other));
    CompletableFuture.delayedExecutor(TROUBLE_MS, TimeUnit.MILLISECONDS)
        .execute(() -> gate(peer, () -> cutOff.remove(other)));
  }

  /** Changes whom it denies by its settings, as those who run a node do. */
  private void gate(Peer peer, Runnable change) {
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

  /** Completes when enough others subscribe to the topic, and the mesh has begun. */
  private CompletableFuture<Void> meshed(Topic topic) {
    var meshed = new CompletableFuture<Void>();
    var watching =
        topic.onPeers(
            now -> {
              if (now.peers().size() >= others && !now.mesh().isEmpty()) {
                meshed.complete(null);
              }
            });
    return meshed.whenComplete((nothing, failure) -> watching.close());
  }

  private void publish(Topic topic, String event) {
    synchronized (this) {
      published++;
    }
    var unused =
        topic
            .publish(Bytes.utf8(nowMicros() + " " + event))
            .whenComplete((handed, failure) -> answered(failure != null));
  }

  private synchronized void answered(boolean hasFailed) {
    failed += hasFailed ? 1 : 0;
  }

  private synchronized void take(long next) {
    first = next;
  }

  private synchronized void received(Bytes event) {
    var parts = EVENT.matcher(event.utf8()); // people may publish here, too
    if (parts.matches() && Long.parseLong(parts.group(2)) >= first) {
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

  /** The clock that all processes of this machine share. */
  private static long nowMicros() {
    return ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
  }

  private final class Counting implements Flow.Subscriber<Received> {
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
