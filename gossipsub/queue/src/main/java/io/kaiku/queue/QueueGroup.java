package io.kaiku.queue;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.queue.actor.QueueGroupModule;
import io.kaiku.queue.core.QueueGroupEvent;
import io.kaiku.queue.core.QueueGroupEvent.Signal;
import io.kaiku.queue.core.QueueGroupJob;
import io.kaiku.queue.core.QueueGroupMember;
import io.kaiku.queue.core.QueueGroupMember.Command;
import io.kaiku.queue.core.QueueGroupMember.Tick;
import io.kaiku.queue.core.QueueGroupNotice;
import io.kaiku.queue.core.QueueGroupOptions;
import io.kaiku.queue.core.QueueGroupStatus;
import io.kaiku.queue.core.ShareLimit;
import io.kaiku.services.Services;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link QueueGroupMember} in an actor, and its queue in a {@link HandlerRunner}, whose
 * lock guards both. If the actor fails, the peer joins again as a new member. Thread-safe.
 *
 * @param <E> the event type
 */
public final class QueueGroup<E> {
  private final Services services;
  private final QueueGroupModule module;
  private final PeerHandle peer;
  private final QueueGroupOptions options;
  private final Application<E> application;
  private final QueueGroupWarnings log;
  private final QueueGroupCalls calls;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Void> handedOver = new CompletableFuture<>();
  private final CompletableFuture<Void> left = new CompletableFuture<>();

  /**
   * Withdraws the offer before {@link #left} completes, so that the application can join again at
   * once.
   */
  private final CompletableFuture<Void> ending = new CompletableFuture<>();

  /**
   * It is replaced under the lock of this object, so that no event is added to a member that has
   * failed.
   */
  private volatile Run<E> run;

  private volatile @Nullable Adapter actor;
  private volatile boolean joined;
  private volatile boolean leaving;
  private volatile boolean inputEnded;
  private boolean overflowed;

  /** The consumer of a member's events. */
  public interface Application<E> {
    /** Returns the runner for the queue of a new member. */
    HandlerRunner<QueueGroupJob<E>> newRunner(
        KeyedQueue<QueueGroupJob<E>> queue, Runnable wakeSource);

    /** Logs a loss, of which the handler is notified through its queue. It must not block. */
    void onMissed(QueueGroupEvent.Missed missed);
  }

  private record Run<E>(QueueGroupMember<E> member, HandlerRunner<QueueGroupJob<E>> runner) {}

  /**
   * The message of the actor. Requests come from calls instead of a substream, so they are messages
   * too.
   */
  private record Input(In<Command, QueueGroupStatus, Tick> in) {}

  /**
   * Creates a member that has not joined yet.
   *
   * @param lists limits the members by the right to consume
   */
  public QueueGroup(
      Services services,
      QueueGroupModule module,
      String topic,
      String group,
      QueueGroupOptions options,
      LocalPolicy lists,
      Application<E> application) {
    this.services = services;
    this.module = module;
    this.peer = services.environment().peer();
    this.options = options;
    this.application = application;
    this.log =
        new QueueGroupWarnings(
            peer.tools().log(), services.environment().counters(), topic, group, options.filter());
    this.calls = new QueueGroupCalls(services, topic, group, lists, log);
    this.run = newRun();
  }

  private Run<E> newRun() {
    var member =
        new QueueGroupMember<E>(peer.tools().random().nextLong(), options, calls::offered, nowMs());
    return new Run<>(
        member, application.newRunner(member.queue(), () -> send(new In.Do<>(Command.WAKE_UP))));
  }

  /** Joins the group. It fails like {@link Services#serve}. */
  public void join() {
    Services.Served served = calls.serve(this::send, this::handOver);
    joined = true;
    Registration supervised = module.start(peer, Input.class, Adapter::new);
    Registration tracked = services.onStop(this::end);
    var unused =
        ending.thenCompose(
            done -> {
              supervised.close();
              tracked.close();
              return served.close();
            });
  }

  /** See {@link QueueGroupMember#limitShare}. */
  public synchronized void limitShare(ShareLimit limit) {
    run.runner.update(() -> run.member.limitShare(limit));
  }

  /** See {@link QueueGroupMember#add}. */
  public synchronized boolean add(
      Bytes stream, long sequence, String key, String subject, E event, int size) {
    run.runner.update(
        () ->
            overflowed =
                overflowed
                    || !run.member.add(stream, sequence, key, subject, event, size, nowMs()));
    return !overflowed;
  }

  /** See {@link QueueGroupMember#addGap}. */
  public synchronized void addGap(long count) {
    run.runner.update(() -> run.member.addGap(count, nowMs()));
  }

  public QueueGroupMember.ShareCounts counts() {
    Run<E> current = run;
    return current.runner.read(current.member::counts);
  }

  /** Returns whether a call of the handler runs on a thread. */
  public boolean runsOn(Thread thread) {
    return run.runner.runsOn(thread);
  }

  /**
   * Returns a stage that completes, in an actor, when each bucket has an owner or the member has
   * ended.
   */
  public CompletionStage<Void> ready() {
    return ready;
  }

  /**
   * Begins to pass this member's work on while it still receives events. The stage completes when
   * it needs no more.
   */
  public CompletionStage<Void> handOver() {
    leaving = true;
    sendDeparture();
    return handedOver;
  }

  /**
   * Passes this member's work on, after its subscription has ended. The future completes when that
   * is done, or the peer has stopped.
   */
  public CompletableFuture<Void> leave() {
    inputEnded = true;
    sendDeparture();
    return left;
  }

  /** Ends the member without a hand-over. Returns the number of events that it had yet to start. */
  public int abandon() {
    Run<E> current = run;
    current.runner.close();
    int count = current.runner.read(current.member::abandon);
    end();
    return count;
  }

  private void sendDeparture() {
    if (!joined) {
      end();
    } else if (inputEnded || leaving) {
      send(new In.Do<>(inputEnded ? Command.LEAVE : Command.HAND_OVER));
    }
  }

  /** Passes an input to the actor. Returns false if none is running. */
  private boolean send(In<Command, QueueGroupStatus, Tick> in) {
    Adapter current = actor;
    if (current != null) {
      current.send(in);
    }
    return current != null;
  }

  private void end() {
    ending.complete(null);
    run.runner.close();
    ready.complete(null);
    handedOver.complete(null);
    left.complete(null);
  }

  /**
   * Creates the next member at once, so that it has the events that arrive before its actor starts.
   */
  private synchronized void replaceMember() {
    Run<E> failed = run;
    failed.runner.close();
    Run<E> next = newRun();
    failed.runner.update(() -> next.member.succeed(failed.member, nowMs()));
    run = next;
    // An earlier interrupt could end a call before its event is counted as missed.
    failed.runner.interrupt();
  }

  private long nowMs() {
    return peer.tools().clock().nowMs();
  }

  private final class Adapter
      extends StateMachineAdapter<Input, QueueGroupStatus, Tick, QueueGroupEvent> {
    Adapter(Incarnation<Input, QueueGroupStatus> incarnation) {
      super(incarnation);
      onStart(
          () -> {
            send(new In.Do<>(Command.START));
            actor = this;
            sendDeparture();
          });
      onStop(
          () -> {
            actor = null;
            calls.failRequests();
            if (!isOver()) {
              replaceMember();
            }
          });
    }

    void send(In<Command, QueueGroupStatus, Tick> in) {
      submit(new Input(in));
    }

    @Override
    @SuppressWarnings("unchecked") // Only In.Do has a value of the command type.
    public Machine<Input, QueueGroupStatus, Tick, QueueGroupEvent> machine() {
      Run<E> current = run;
      return (in, nowMs, out) -> {
        In<Command, QueueGroupStatus, Tick> input =
            in instanceof In.Do(Input message)
                ? message.in
                : (In<Command, QueueGroupStatus, Tick>) (In<?, QueueGroupStatus, Tick>) in;
        if (!isOver()) {
          current.runner.update(() -> current.member.handle(input, nowMs, out));
        }
      };
    }

    @Override
    public Carrier<QueueGroupStatus> carrier() {
      return calls;
    }

    @Override
    public void emitted(QueueGroupEvent event) {
      switch (event) {
        case QueueGroupNotice notice -> log.report(notice);
        case QueueGroupEvent.Missed missed -> application.onMissed(missed);
        case Signal.LOOK_UP -> {
          var unused =
              calls
                  .lookUp()
                  .thenAccept(
                      answered ->
                          send(
                              new In.Do<>(
                                  answered ? Command.LOOKUP_ANSWERED : Command.LOOKUP_TIMED_OUT)));
        }
        case Signal.READY -> ready.complete(null);
        case Signal.STUCK -> log.stuck(peer.id());
        case Signal.HANDED_OVER -> handedOver.complete(null);
        case Signal.LEFT -> end();
      }
    }

    @Override
    public boolean isOver() {
      return ending.isDone();
    }
  }
}
