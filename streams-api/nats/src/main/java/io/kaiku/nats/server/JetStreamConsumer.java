package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.PullQueue;
import io.kaiku.streams.bus.Message;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the stored events that a subclass supplies to the pull requests of clients. A push
 * consumer treats each of its subscribers as a pull without an end.
 */
abstract class JetStreamConsumer implements PullQueue.Receivers<JetStreamConsumer.Receiver> {
  // Clients match the texts of these statuses.
  static final String DELETED = "409 Consumer Deleted";
  static final String PULL_AGAIN = PullQueue.PULL_AGAIN;

  private static final long MAX_SLEEP_MS = 500;
  private static final int MAX_CLIENT_PULLS = 2_048;

  /** The messages after which other clients get a turn on the loop. */
  private static final int MAX_TURN = 1_024;

  final Context context;
  final Host host;
  final ConsumerKey key;
  final String stream;
  final PullQueue<Receiver> pulls = new PullQueue<>(this);

  /** Completes when it has ended, and the bus has released what it used. */
  final CompletableFuture<Boolean> stopped = new CompletableFuture<>();

  final long createdMs = Context.nowMs();

  ConsumerConfig config;

  /** When it last had a pull. */
  long usedMs = Context.nowMs();

  /**
   * Is added to the timestamp in the reply subjects of events without an offset, which were stored
   * before their topic became ordered. They all have the stream sequence 0, so the reply subjects
   * of different consumer instances could otherwise collide.
   */
  private final long salt = ThreadLocalRandom.current().nextInt(1_000_000);

  private final Topics topics;
  private final FlowWindow flow;
  private final Runnable waker = this::wake;

  /** The subscribers of a push consumer. */
  private final Set<Subscriber> bound = new HashSet<>();

  /** Its further subscribers outside queue groups, which get a copy of everything. */
  private List<Subscriber> copies = List.of();

  /** The last message of its subscribers, if another gateway has delivered that. */
  private @Nullable AckSubject copy;

  private long delivered;
  private long streamSequence;
  private long missed;
  private long expectedOffset;
  private long expectedUntilMs;
  private boolean isAwake;
  private boolean hasEnded;
  private @Nullable ScheduledFuture<?> timer;
  private long timerMs;

  /** The subscription on which a client waits for the messages of a pull. */
  record Receiver(Subscriber subscriber, String inbox) {}

  /** What a consumer needs from the gateway that runs it. */
  interface Host {
    boolean mayDeliver(JetStreamConsumer consumer);

    void onPushed(ConsumerKey key, ClientMessage message);

    /** Reports that a push consumer has lost the subscriber that controls its flow. */
    void onUnbound(ConsumerKey key);

    void onReconfigured(JetStreamConsumer consumer);

    void onEnded(JetStreamConsumer consumer);
  }

  /**
   * What a consumer has done at this gateway.
   *
   * @param streamSequence the highest that it has delivered
   * @param ackFloor the delivery up to which all are settled
   */
  record Progress(
      long delivered,
      long streamSequence,
      long ackFloor,
      int unacknowledged,
      int redelivered,
      int waiting,
      long pending) {
    static final Progress NONE = new Progress(0, 0, 0, 0, 0, 0, 0);

    /** Returns the information that the API gives about a consumer. */
    ObjectNode describe(String stream, ConsumerConfig config, Instant created, long floor) {
      ObjectNode info =
          Json.object()
              .put("stream_name", stream)
              .put("name", config.name())
              .put("created", created.toString())
              .put("ts", Instant.now().toString())
              .put("num_ack_pending", unacknowledged)
              .put("num_redelivered", redelivered)
              .put("num_waiting", config.isPush() ? 0 : waiting)
              .put("push_bound", config.isPush() && waiting > 0)
              .put("num_pending", pending);
      info.putObject("delivered").put("consumer_seq", delivered).put("stream_seq", streamSequence);
      info.putObject("ack_floor").put("consumer_seq", ackFloor).put("stream_seq", floor);
      return info.set("config", config.toJson());
    }
  }

  JetStreamConsumer(
      Context context,
      Topics topics,
      Host host,
      ConsumerKey key,
      String stream,
      ConsumerConfig config) {
    this.context = context;
    this.topics = topics;
    this.host = host;
    this.key = key;
    this.stream = stream;
    this.config = config;
    this.flow = new FlowWindow(stream, config.name());
  }

  /** Goes on with the numbers of an earlier run, because clients compare them with their own. */
  final void continueAfter(Progress earlier) {
    delivered = earlier.delivered;
    streamSequence = earlier.streamSequence;
  }

  /** Returns the next event to deliver, or null. */
  abstract @Nullable Message<Bytes> peek();

  /** Returns about how many events follow one, which is 0 if it is the last. */
  abstract long pendingAfter(Message<Bytes> event);

  /** Removes the next event for a receiver, and returns false if it must not be sent after all. */
  abstract boolean take(Receiver receiver, AckSubject subject, long nowMs);

  abstract PullQueue.Supply supply(long nowMs);

  /** Runs the periodic work, such as timeouts, which may end the consumer. */
  abstract void maintain(long nowMs);

  /** Applies an acknowledgement of any kind, and returns false if that is too late. */
  abstract boolean settle(AckSubject subject, String body);

  /** Returns a stage that completes when the acknowledgements so far are stored. */
  abstract CompletionStage<?> commit();

  abstract Progress progress();

  /** Releases what it uses of the bus. */
  abstract CompletionStage<?> onEnd();

  final Progress progress(long firstOpen, int unacknowledged, int redelivered, long pending) {
    int waiting =
        config.isPush() ? (int) bound.stream().filter(one -> !one.isLeaving).count() : pulls.size();
    long ackFloor = Math.max(0, Math.min(firstOpen - 1, delivered - unacknowledged));
    return new Progress(
        delivered, streamSequence, ackFloor, unacknowledged, redelivered, waiting, pending);
  }

  final long streamSequence() {
    return streamSequence;
  }

  final long purged() {
    StreamConfig known = topics.known(key.topic());
    return known == null ? 0 : known.purged();
  }

  final Trimming trimming() {
    StreamConfig known = topics.known(key.topic());
    return known == null ? Trimming.NONE : known.trimming();
  }

  /** Returns whether an event has been purged since it was read. */
  final boolean isPurged(Message<?> event) {
    long purged = purged();
    return purged > 0 && event.offset() <= purged;
  }

  final boolean hasEnded() {
    return hasEnded;
  }

  /** Records events that will never be delivered, which the next message reports. */
  final void onMissed(long count) {
    missed += count;
  }

  /** Keeps pulls from ending early until it has delivered a message, or a time has passed. */
  final void expect(long offset, long untilMs) {
    expectedOffset = offset;
    expectedUntilMs = untilMs;
  }

  /**
   * Queues a pull for the subscriptions of its inbox, and returns the status of a refusal, or null.
   */
  final @Nullable String pull(
      Client client, String inbox, List<Subscriber> subscribers, PullQueue.Limits limits) {
    usedMs = Context.nowMs();
    if (config.refusalOf(limits, pulls.size()) != null) {
      pulls.advance(PullQueue.Supply.EXPECTED, usedMs); // Some may have gone.
    }
    String refusal =
        client.pulls >= MAX_CLIENT_PULLS
            ? PullQueue.TOO_MANY
            : config.refusalOf(limits, pulls.size());
    if (refusal == null && !subscribers.isEmpty()) {
      client.pulls++;
      pulls.add(new Receiver(subscribers.getFirst(), inbox), limits, usedMs);
    }
    wake();
    return refusal;
  }

  /** Pushes to the members of its group, or else to all of some subscribers. */
  final void bind(List<Subscriber> subscribers) {
    for (Subscriber subscriber : subscribers) {
      boolean hasRoom =
          (subscriber.isQueued() || bound.stream().allMatch(one -> one.isLeaving))
              && pulls.size() < PullQueue.MAX_WAITING;
      if (config.isPush() && hasRoom && bound.add(subscriber)) {
        usedMs = Context.nowMs();
        subscriber.client.pulls++;
        flow.reset();
        pulls.add(
            new Receiver(subscriber, config.deliverSubject()),
            new PullQueue.Limits(Long.MAX_VALUE, 0, 0, config.heartbeatMs(), false),
            usedMs);
        wake();
      }
    }
    copies = subscribers.stream().filter(one -> !one.isQueued() && !bound.contains(one)).toList();
  }

  private void send(Receiver receiver, ClientMessage message) {
    receiver.subscriber.send(message);
    for (Subscriber other : copies) {
      if (!isGone(other)) {
        other.send(message);
      }
    }
  }

  /** Records the copy of another gateway's delivery, which clients compare with a heartbeat. */
  final void onCopy(AckSubject subject) {
    copy = subject;
  }

  final void onFlowControl(String subject) {
    flow.onReply(subject);
    wake();
  }

  /** Makes it deliver after the current tasks of the loop. */
  final void wake() {
    if (!isAwake) {
      isAwake = true;
      context.execute(this::run);
    }
  }

  private void run() {
    isAwake = false;
    long nowMs = Context.nowMs();
    if (hasEnded) {
      return;
    }
    int turn = 0;
    while (turn < MAX_TURN && deliverNext(nowMs)) {
      turn++;
    }
    if (turn == MAX_TURN) {
      wake();
    }
    usedMs = pulls.size() > 0 || turn > 0 ? nowMs : usedMs;
    PullQueue.Supply supply = supply(nowMs);
    if (supply == PullQueue.Supply.DRAINED
        && expectedOffset > streamSequence
        && expectedOffset > purged()
        && nowMs < expectedUntilMs) {
      supply = PullQueue.Supply.EXPECTED;
    }
    long sleepMs = supply == PullQueue.Supply.EXPECTED ? PullQueue.QUIET_MS : MAX_SLEEP_MS;
    long dueMs = Math.min(pulls.advance(supply, nowMs), nowMs + sleepMs);
    maintain(nowMs);
    if (!hasEnded && (timer == null || timerMs <= nowMs || dueMs < timerMs)) {
      cancelTimer();
      timerMs = dueMs;
      timer = context.timer(dueMs - nowMs + 1, this::wake);
    }
  }

  private boolean deliverNext(long nowMs) {
    Message<Bytes> event =
        pulls.size() > 0 && !flow.isStalled() && host.mayDeliver(this) ? peek() : null;
    if (event == null) {
      return false;
    }
    var subject =
        new AckSubject(
            stream,
            config.name(),
            event.attempt(),
            event.offset(),
            delivered + 1,
            timeNanosOf(event) + (event.offset() == 0 ? salt : 0),
            pendingAfter(event));
    var message =
        new ClientMessage(
            ConvertedEvent.subjectOf(event),
            subject.text(),
            headersOf(event).encode(),
            config.sendsOnlyHeaders() ? Bytes.EMPTY : event.value());
    int size = message.size();
    Receiver receiver = pulls.choose(size);
    if (receiver != null && take(receiver, subject, nowMs)) {
      delivered++;
      streamSequence = Math.max(streamSequence, event.offset());
      missed = 0;
      send(receiver, message);
      copy = null;
      if (config.isPush()) {
        host.onPushed(key, message);
      }
      pulls.onDelivered(size, nowMs);
      if (config.hasFlowControl() && config.isPush()) {
        flow.onSent(receiver.inbox, size, request -> send(receiver, request));
      }
    }
    return receiver != null;
  }

  static long timeNanosOf(Message<?> event) {
    return TimeUnit.MILLISECONDS.toNanos(event.publishedAt().orElse(Instant.EPOCH).toEpochMilli());
  }

  static String bodyOf(Bytes acknowledgement) {
    return acknowledgement.slice(0, Math.min(acknowledgement.size(), 1_024)).utf8().strip();
  }

  /**
   * Returns the headers of a delivery. In an empty message, {@code Status} is renamed, because the
   * Go client would mistake the message for a status from the server.
   */
  private HeaderBlock headersOf(Message<Bytes> event) {
    HeaderBlock headers =
        HeaderMapping.withMissed(HeaderMapping.of(event).toBlock(event.service()), missed);
    headers =
        config.sendsOnlyHeaders() ? headers.with("Nats-Msg-Size", event.value().size()) : headers;
    return event.value().isEmpty() || config.sendsOnlyHeaders()
        ? new HeaderBlock(
            "",
            headers.fields().stream()
                .map(
                    field ->
                        field.name().equals("Status")
                            ? new HeaderBlock.Field("Kaiku-Status", field.value())
                            : field)
                .toList())
        : headers;
  }

  /** Ends the consumer here, and its pulls with a status. Idempotent. */
  final void end(String status) {
    if (!hasEnded) {
      hasEnded = true;
      cancelTimer();
      pulls.endAll(status);
      host.onEnded(this);
      var unused = onEnd().whenComplete((done, failure) -> stopped.complete(true));
    }
  }

  private void cancelTimer() {
    if (timer != null) {
      timer.cancel(false);
    }
  }

  @Override
  public final boolean isGone(Receiver receiver) {
    return isGone(receiver.subscriber);
  }

  private boolean isGone(Subscriber subscriber) {
    return subscriber.isLeaving || !subscriber.client.may(key.permission());
  }

  @Override
  public boolean isReady(Receiver receiver) {
    Client client = receiver.subscriber.client;
    if (client.link.isBusy()) {
      client.wakeWhenDrained(waker);
    }
    return !client.link.isBusy();
  }

  @Override
  public final void sendStatus(Receiver receiver, HeaderBlock status) {
    // Push clients would take it for a message. A subscription starts again by itself.
    if (!(config.isPush() && config.isStored())) {
      send(receiver, ClientMessage.of(receiver.inbox, status));
    }
  }

  @Override
  public final void sendHeartbeat(Receiver receiver) {
    HeaderBlock heartbeat =
        HeaderBlock.ofStatus("100 Idle Heartbeat")
            .with("Nats-Last-Consumer", copy == null ? delivered : copy.consumerSequence())
            .with("Nats-Last-Stream", copy == null ? streamSequence : copy.streamSequence());
    send(receiver, ClientMessage.of(receiver.inbox, flow.addTo(heartbeat)));
  }

  @Override
  public final void onRemoved(Receiver receiver) {
    receiver.subscriber.client.pulls--;
    if (bound.remove(receiver.subscriber) && !copies.isEmpty()) {
      host.onUnbound(key);
    }
  }
}
