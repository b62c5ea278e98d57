package io.kaiku.leaf;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.leaf.core.LeafSession;
import io.kaiku.leaf.core.OutboxStore;
import io.kaiku.uplink.core.UplinkClient;
import io.kaiku.uplink.core.UplinkFrame;
import io.kaiku.uplink.core.UplinkResponse;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Offers the events of the outbox to one uplink server, through an {@link UplinkClient}, and
 * removes those that are confirmed.
 *
 * <p>Each attempt is signed with a new sequence number. With its first one, subscribers would drop
 * an event as a replay if a later event had reached them, although the uplink server confirms it.
 */
final class OutboxSender {
  private static final String PROTOCOL = UplinkResponse.PROTOCOL;

  /** The most bytes that are read from the disk and have no result. One event may exceed it. */
  private static final int WINDOW_BYTES = 32 << 10;

  private final Context context;
  private final SyncSockets sockets;
  private final UplinkAddress server;
  private final long last;
  private final long deadlineMs;

  /** The number of events that the keepers must recognize if a later sync repeats them. */
  private final int repeatable;

  private final UplinkClient client;
  private final Map<Long, OutboxStore.Entry> unanswered = new HashMap<>();

  /** The topics whose further events are not offered, because one has reached no subscriber. */
  private final Set<String> declined = new HashSet<>();

  private long offered;
  private long timerMs = Long.MAX_VALUE;

  /** Whether the open uplink has confirmed an event, so that it is worth opening another. */
  private boolean hasConfirmed;

  /** Whether an uplink has ended, after which the client repeats its messages unchanged. */
  private boolean isRepeating;

  private @Nullable String problem;

  /**
   * What the senders of one leaf share.
   *
   * @param onRejected null if rejected events stay in the outbox
   */
  record Context(
      OutboxStore outbox,
      MessageAuthor author,
      long timeoutMs,
      Leaf.@Nullable RejectionHandler onRejected,
      Runnable onDamaged) {}

  /** Creates a sender for the events with numbers above {@code after} and up to {@code last}. */
  OutboxSender(Context context, SyncSockets sockets, UplinkAddress server, long after, long last) {
    this.context = context;
    this.sockets = sockets;
    this.server = server;
    this.offered = after;
    this.last = last;
    this.repeatable = Math.min(context.outbox.size(), UplinkFrame.MAX_OUTBOX);
    this.deadlineMs = SyncSockets.nowMs() + context.timeoutMs;
    // The deadline of this class ends a stalled uplink, before those of the client.
    long neverMs = 2 * context.timeoutMs;
    this.client =
        new UplinkClient(
            List.of("the uplink server"),
            new UplinkClient.Config(neverMs, Integer.MAX_VALUE, neverMs, WINDOW_BYTES),
            new SplittableRandom(deadlineMs));
  }

  /** Returns when all events are gone from the outbox, and otherwise throws the first reason. */
  void run() throws IOException {
    try {
      for (fillWindow(); !unanswered.isEmpty(); fillWindow()) {
        if (SyncSockets.nowMs() >= deadlineMs) {
          throw new IOException("it has not confirmed all events within the timeout");
        } else if (SyncSockets.nowMs() >= timerMs) {
          var timer = new UplinkClient.Timer(timerMs);
          timerMs = Long.MAX_VALUE;
          step(new In.Fired<>(timer));
        } else {
          onEvent(sockets.poll(Math.min(timerMs, deadlineMs)));
        }
      }
    } finally {
      sockets.reset(server, PROTOCOL);
      context.outbox.syncRemovals();
    }
    if (problem != null) {
      throw new IOException(problem);
    }
  }

  private void fillWindow() throws IOException {
    while (unanswered.size() < UplinkResponse.MAX_UNANSWERED
        && unanswered.values().stream().mapToInt(event -> event.payload().size()).sum()
            < WINDOW_BYTES
        && context.outbox.next(offered) <= last) {
      offered = context.outbox.next(offered);
      OutboxStore.Entry event;
      try {
        event = context.outbox.read(offered);
      } catch (IOException e) {
        // The error may pass, so the file stays. Its key is unknown, so no event may overtake it.
        report(
            "the event in outbox/"
                + offered
                + " cannot be read, and holds back the later ones: "
                + Causes.describe(e)
                + "; to give it up, delete that file");
        offered = last;
        return;
      }
      if (event == null) {
        context.onDamaged.run();
        context.outbox.remove(offered);
      } else if (!declined.contains(event.topic())) {
        unanswered.put(offered, event);
        command(
            new UplinkClient.Publish(
                offered,
                new UplinkFrame(sign(event), !event.key().isEmpty(), event.id(), repeatable)));
      }
    }
  }

  private Bytes sign(OutboxStore.Entry event) {
    var attributes = new EventAttributes(event.key(), "", Map.of());
    return context.author.createForServer(event.topic(), attributes, event.payload()).encoded();
  }

  private UplinkFrame signAgain(long number, UplinkFrame frame) {
    Bytes message = sign(Objects.requireNonNull(unanswered.get(number)));
    return new UplinkFrame(message, frame.hasAttributes(), frame.id(), frame.outbox());
  }

  private void onEvent(SyncSockets.@Nullable Event event) throws IOException {
    if (event instanceof SyncSockets.Lost(UplinkAddress from, String reason)
        && from.equals(server)) {
      command(new UplinkClient.Ended(0, false, reason));
    } else if (event instanceof SyncSockets.Received(UplinkAddress from, LeafSession.Input input)
        && from.equals(server)
        && input.protocol().equals(PROTOCOL)) {
      switch (input) {
        case LeafSession.Frame frame -> onFrame(frame.content());
        case LeafSession.Reset reset -> command(new UplinkClient.Ended(0, false, reset.reason()));
        case LeafSession.Unsupported unsupported ->
            throw new IOException(
                "it does not serve uplinks to this leaf; start it with --uplink-service, and with"
                    + " the leaf in --members or with --open");
      }
    }
  }

  private void onFrame(Bytes frame) throws IOException {
    UplinkResponse response;
    try {
      response = UplinkResponse.decode(frame);
    } catch (MalformedException e) {
      throw new IOException("it sent a malformed response", e);
    }
    // The client would reject the events, although the denial concerns only the leaf.
    if (response instanceof UplinkResponse.Close(boolean denied, String reason) && denied) {
      throw new IOException("it denies the uplink: " + reason);
    }
    if (response != null) {
      command(new UplinkClient.Responded(0, response));
    }
  }

  private void command(UplinkClient.Command command) throws IOException {
    step(new In.Do<>(command));
  }

  private void step(In<UplinkClient.Command, Void, UplinkClient.Timer> in) throws IOException {
    var out = new Outbox<Void, UplinkClient.Timer, UplinkClient.Event>();
    client.handle(in, SyncSockets.nowMs(), out);
    for (var effect : out.effects()) {
      if (effect instanceof Out.After(long delayMs, UplinkClient.Timer timer)) {
        timerMs = timer.dueMs();
      } else if (effect instanceof Out.Emit(UplinkClient.Event event)) {
        perform(event);
      }
    }
  }

  private void perform(UplinkClient.Event event) throws IOException {
    switch (event) {
      case UplinkClient.Open open -> {
        hasConfirmed = false;
        var unused = sockets.open(server, PROTOCOL);
      }
      case UplinkClient.Send send -> {
        UplinkFrame frame = isRepeating ? signAgain(send.token(), send.frame()) : send.frame();
        if (!sockets.open(server, PROTOCOL).send(PROTOCOL, frame.encode())) {
          throw new IOException("it does not read the uplink");
        }
      }
      case UplinkClient.Closed closed -> {
        sockets.reset(server, PROTOCOL);
        isRepeating = true;
        if (!hasConfirmed) {
          throw new IOException(closed.reason());
        }
      }
      case UplinkClient.Finished finished -> onFinished(finished);
      case UplinkClient.Accepted accepted -> {}
      case UplinkClient.FailedOver failedOver -> {}
    }
  }

  private void onFinished(UplinkClient.Finished result) throws IOException {
    OutboxStore.Entry event = Objects.requireNonNull(unanswered.remove(result.token()));
    switch (result.status()) {
      case CONFIRMED -> {
        hasConfirmed = true;
        context.outbox.remove(result.token());
      }
      case REJECTED -> onRejected(result.token(), event, result.reason());
      case NO_SUBSCRIBERS -> decline(event, "no subscriber is online");
      case UNCONFIRMED, DECLINED -> decline(event, result.reason());
    }
  }

  private void onRejected(long number, OutboxStore.Entry event, String reason) throws IOException {
    if (context.onRejected == null) {
      report(event, "rejected (" + reason + "); set onRejected to remove such events");
      return;
    }
    try {
      context.onRejected.onRejected(event.topic(), event.payload().toArray(), reason);
    } catch (Exception e) {
      throw new HandlerFailure(e);
    }
    context.outbox.remove(number);
  }

  private void decline(OutboxStore.Entry event, String reason) {
    declined.add(event.topic());
    report(event, reason);
  }

  private void report(OutboxStore.Entry event, String reason) {
    report("topic " + event.topic() + ": " + reason);
  }

  private void report(String reason) {
    problem = Objects.requireNonNullElse(problem, reason);
  }
}
