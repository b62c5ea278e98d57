package io.kaiku.leaf;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.MailboxCipher;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.MemberJob;
import io.kaiku.durable.core.consume.StoredEvent;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.Outcome;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.kernel.queue.Task;
import io.kaiku.leaf.core.LeafSession;
import io.kaiku.leaf.core.ReadGuard;
import io.kaiku.leaf.core.ReadPacer;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.function.ObjLongConsumer;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link SubscriptionMember} until it has caught up and committed. It learns the keepers
 * from one uplink server, and dials those that are uplink servers too.
 *
 * <p>The handler runs on the same thread, and nothing is read while events wait for it. That bounds
 * the memory to one frame.
 */
final class SubscriptionReader {
  private static final String PROTOCOL = Envelope.PROTOCOL;

  /** How long the commit may take after a timeout or a failure of the handler. */
  private static final long COMMIT_MS = 5_000;

  /** The time after which no further call starts, so that progress is committed. */
  private static final long TASK_MS = 100;

  private final Context context;
  private final Subscription subscription;
  private final SyncSockets sockets;
  private final UplinkAddress seed;
  private final SubscriptionMember member;
  private final ReadGuard guard;
  private final ReadPacer pacer = new ReadPacer();
  private final Queue<In<SubscriptionMember.Command, DurableMessage, Tick>> inbox =
      new ArrayDeque<>();

  private @Nullable Manifest manifest;
  private long tickMs = Long.MAX_VALUE;
  private long deadlineMs;
  private String delay = "the backlog is long, a keeper is slow, or another consumer has its name";

  /** Why the member has been stopped early. */
  private @Nullable IOException failure;

  private boolean stopped;

  /** What the readers of one leaf share. */
  record Context(
      PeerId self,
      List<UplinkAddress> servers,
      long timeoutMs,
      ObjLongConsumer<String> onMissed,
      RandomGenerator random) {}

  /**
   * A subscription of the leaf.
   *
   * @param cipher null unless the topic is a postbox
   */
  record Subscription(String topic, @Nullable MailboxCipher cipher, Leaf.Handler handler) {}

  SubscriptionReader(
      Context context, Subscription subscription, SyncSockets sockets, UplinkAddress seed) {
    this.context = context;
    this.subscription = subscription;
    this.sockets = sockets;
    this.seed = seed;
    this.deadlineMs = SyncSockets.nowMs() + context.timeoutMs;
    long client = context.random.nextLong(1, Long.MAX_VALUE);
    MailboxCipher cipher = subscription.cipher;
    this.guard = new ReadGuard(subscription.topic, client);
    this.member =
        new SubscriptionMember(
            new ClientConfig(
                subscription.topic,
                client,
                "",
                () -> List.of(seed.id()),
                new MessageVerifier()::verify,
                nowMs -> 0, // the device's clock may be wrong, so only those of the keepers count
                () -> cipher == null ? Bytes.EMPTY : cipher.signedKey(),
                ClientConfig.KeeperTrust.ALL,
                MemoryShare.NONE),
            new SubscriptionMember.Options(
                context.self.toString(),
                List.of(),
                subject -> true,
                StartPoint.atTime(SubscriptionChange.BEGINNING),
                new QueuePolicy(1, Integer.MAX_VALUE, 0),
                ""),
            context.random,
            read -> pacer.limit(read, SyncSockets.nowMs()));
  }

  /** Returns when all stored events are handled and committed, and otherwise throws the reason. */
  void run() throws IOException {
    command(new SubscriptionMember.Start());
    command(new SubscriptionMember.StopWhenCaughtUp());
    while (!stopped) {
      requireKeepers();
      if (SyncSockets.nowMs() >= deadlineMs) {
        stop(new IOException("it was not read to its end within the timeout: " + delay));
      } else if (SyncSockets.nowMs() >= tickMs) {
        step(new In.Fired<>(Tick.TICK));
        sockets.flush();
      } else if (!runTasks()) {
        receive();
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  private void receive() throws IOException {
    if (inbox.isEmpty()) {
      onEvent(sockets.poll(Math.min(tickMs, deadlineMs)));
    } else {
      step(inbox.remove());
    }
  }

  /** Lets the member commit what has been handled. A second failure ends the wait for that. */
  private void stop(IOException cause) throws IOException {
    if (failure != null) {
      throw failure;
    }
    failure = cause;
    deadlineMs = SyncSockets.nowMs() + Math.min(COMMIT_MS, context.timeoutMs);
    command(new SubscriptionMember.Stop());
  }

  /** Fails at once if too few keepers are left to wait for. */
  private void requireKeepers() throws IOException {
    Manifest known = manifest;
    if (known == null) {
      String reason = sockets.failureOf(seed);
      if (reason != null) {
        throw new IOException(reason);
      }
    } else if (!known.isMajority(
        known.keepers().keySet().stream().filter(keeper -> problemOf(keeper) == null).toList())) {
      throw Objects.requireNonNullElse(
          failure,
          new IOException(
              known.keepers().keySet().stream()
                  .filter(keeper -> problemOf(keeper) != null)
                  .map(keeper -> "keeper " + keeper + ": " + problemOf(keeper))
                  .collect(
                      Collectors.joining(", ", "a majority of the keepers is needed (", ")"))));
    }
  }

  private @Nullable String problemOf(PeerId keeper) {
    UplinkAddress server = serverOf(keeper);
    return server == null ? "it is not among the leaf's uplink servers" : sockets.failureOf(server);
  }

  private @Nullable UplinkAddress serverOf(PeerId peer) {
    return context.servers.stream().filter(one -> one.id().equals(peer)).findAny().orElse(null);
  }

  private void onEvent(SyncSockets.@Nullable Event event) throws IOException {
    if (event instanceof SyncSockets.Lost lost) {
      inbox.add(new In.PeerDown<>(lost.server().id()));
    } else if (event instanceof SyncSockets.Received(UplinkAddress from, LeafSession.Input input)
        && input.protocol().equals(PROTOCOL)) {
      switch (input) {
        case LeafSession.Frame frame -> onFrame(from, frame.content());
        case LeafSession.Unsupported unsupported -> onNotKept(from);
        case LeafSession.Reset reset -> {} // the member repeats its requests
      }
    }
  }

  private void onFrame(UplinkAddress from, Bytes frame) throws IOException {
    List<DurableMessage> messages;
    try {
      messages = guard.decode(frame);
    } catch (MalformedException e) {
      stop(new IOException("a response of " + from + " is unusable: " + e.getMessage(), e));
      return;
    }
    for (DurableMessage message : messages) {
      if (message instanceof DurableMessage.Description description) {
        onDescription(from, description);
      } else if (message instanceof DurableMessage.Page page) {
        pacer.onPage(page, SyncSockets.nowMs());
      }
      inbox.add(new In.Received<>(from.id(), message));
    }
  }

  private void onDescription(UplinkAddress from, DurableMessage.Description description)
      throws IOException {
    if (description.refusal() == Refusal.NOT_KEPT) {
      onNotKept(from);
    } else if (manifest == null && from.equals(seed)) {
      manifest = description.manifest();
    }
  }

  private void onNotKept(UplinkAddress server) throws IOException {
    if (manifest == null && server.equals(seed)) {
      throw new IOException(
          "it does not keep the topic; start it with --keep " + subscription.topic);
    }
  }

  private void command(SubscriptionMember.Command command) throws IOException {
    step(new In.Do<>(command));
  }

  private void step(In<SubscriptionMember.Command, DurableMessage, Tick> in) throws IOException {
    var out = new Outbox<DurableMessage, Tick, MemberEvent>();
    member.handle(in, SyncSockets.nowMs(), out);
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.After(long delayMs, var timer) -> tickMs = SyncSockets.nowMs() + delayMs;
        case Out.Send(PeerId to, DurableMessage message) -> send(to, message);

        case Out.Emit(MemberEvent.Waiting(String cause)) -> delay = cause;
        case Out.Emit(MemberEvent.Stopped()) -> stopped = true;
        case Out.Emit(MemberEvent.Failed failed) -> throw new IOException(failed.cause());
        default -> {} // sending dials
      }
    }
  }

  /** Any message may be lost, because the member repeats its requests. */
  private void send(PeerId to, DurableMessage message) {
    UplinkAddress server = serverOf(to);
    if (server == null) {
      return;
    }
    try {
      var unused =
          sockets
              .open(server, PROTOCOL)
              .send(PROTOCOL, new Envelope(subscription.topic, message).encode());
    } catch (IOException expected) {
      // The uplink server has been given up, which requireKeepers notices.
    }
  }

  /** Handles queued events for a while, and returns whether there were any. */
  private boolean runTasks() throws IOException {
    KeyedQueue<MemberJob> queue = member.queue();
    long endMs = SyncSockets.nowMs() + TASK_MS;
    Task<MemberJob> task = queue.poll(SyncSockets.nowMs());
    if (task == null) {
      return false;
    }
    while (task != null) {
      Outcome outcome = run(task.jobs().getFirst());
      long nowMs = SyncSockets.nowMs();
      queue.settle(task, outcome, nowMs);
      queue.onReturned(task);
      task = nowMs < endMs ? queue.poll(nowMs) : null;
    }
    command(new SubscriptionMember.WakeUp());
    return true;
  }

  private Outcome run(MemberJob job) throws IOException {
    try {
      if (job.isNotice()) {
        context.onMissed.accept(subscription.topic, job.missed());
      } else {
        deliver(job.event());
      }
      return Outcome.SUCCEEDED;
    } catch (Exception e) {
      stop(new HandlerFailure(e));
      return Outcome.RELEASED;
    }
  }

  private void deliver(StoredEvent event) throws Exception {
    Batch.Entry entry = event.entry();
    if (subscription.cipher != null) {
      try {
        entry = subscription.cipher.open(event.origin().stream().author(), entry.payload());
      } catch (MalformedException e) {
        // Any sender can store such a message, so it must not block the mailbox.
        context.onMissed.accept(subscription.topic, 1);
        return;
      }
    }
    subscription.handler.on(new LeafEvent(event, entry));
  }
}
