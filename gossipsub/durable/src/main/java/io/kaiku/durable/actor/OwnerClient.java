package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.BucketShares;
import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.consume.OwnerMachine;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.consume.Tenure;
import io.kaiku.kernel.access.OwnedName;
import java.security.SecureRandom;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** The actor of an {@link OwnerMachine}. It is not restarted, because its tenures end with it. */
public final class OwnerClient
    extends TopicClient<SubscriptionMember.Command, Tick, OwnerMachine.Event> {
  /** Releases within this time share a heartbeat. */
  private static final long RELEASE_DELAY_MS = 2;

  private static final AtomicInteger SERIAL = new AtomicInteger(new SecureRandom().nextInt());

  private final OwnedName name;
  private final Consumer<OwnerMachine.Event> listener;
  private final Set<Tenure> tenures = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean isReleaseDue = new AtomicBoolean();
  private boolean hasEnded;
  private volatile boolean isStopping;
  private volatile boolean isPaused;
  private Runnable leave = () -> {};

  /**
   * Creates an owner whose leases the keepers of a site decide.
   *
   * @param listener must not block. Its last events are the lapse of all tenures, and one {@link
   *     MemberEvent.Stopped} or {@link MemberEvent.Failed}.
   */
  public OwnerClient(
      DurableModule module, String site, OwnedName name, Consumer<OwnerMachine.Event> listener) {
    super(module, OwnedName.topicOf(site), "owner");
    this.name = name;
    this.listener = listener;
  }

  /** Starts it, or throws {@link DurableFailure}. */
  public void start() {
    var unused = module.clients.start(this);
  }

  /** Passes a bucket on, because the application has stopped its work. */
  public void release(Tenure tenure) {
    tenure.release();
    tenures.remove(tenure);
    if (isReleaseDue.compareAndSet(false, true)) {
      actor()
          .execute(
              () ->
                  schedule(
                      RELEASE_DELAY_MS,
                      () -> {
                        isReleaseDue.set(false);
                        command(new SubscriptionMember.WakeUp());
                      }));
    }
  }

  /** Revokes all tenures, and ends once they are released. */
  public void stop() {
    isStopping = true;
    actor().execute(this::onStart);
  }

  /** Leaves its share to the other owners, or reverts that. */
  public void pause(boolean pauses) {
    isPaused = pauses;
    actor().execute(() -> command(new SubscriptionMember.Pause(pauses)));
  }

  @Override
  long newId(RandomGenerator random) {
    return name.kind() == OwnedName.Kind.LEADER
        ? BucketShares.newSeniorId(System.currentTimeMillis(), SERIAL.incrementAndGet())
        : BucketShares.newMemberId(random);
  }

  @Override
  OwnerMachine createMachine(ClientConfig config, RandomGenerator random) {
    Runnable wakeUp = () -> actor().execute(() -> command(new SubscriptionMember.WakeUp()));
    CoalescedHeartbeat.Slot slot = module.heartbeat.slotFor(config.id(), wakeUp);
    JoinQueue.Place place = module.joins.placeFor(wakeUp);
    leave =
        () -> {
          place.leave();
          slot.leave();
        };
    return new OwnerMachine(config, name, random, slot, place);
  }

  @Override
  void onStart() {
    command(
        isStopping
            ? new SubscriptionMember.Stop()
            : isPaused ? new SubscriptionMember.Pause(true) : new SubscriptionMember.Start());
  }

  @Override
  synchronized void onEvent(OwnerMachine.Event event) {
    if (event instanceof OwnerMachine.Reported(MemberEvent last)
        && (last instanceof MemberEvent.Stopped || last instanceof MemberEvent.Failed)) {
      end(last);
    } else if (!hasEnded) {
      if (event instanceof OwnerMachine.Gained(Tenure tenure)) {
        tenures.add(tenure);
      }
      listener.accept(event);
    }
  }

  @Override
  void onInterrupted() {
    leave.run();
    abort();
  }

  /** Ends at once. The keepers pass the buckets on when their leases have lapsed. */
  @Override
  public void abort() {
    end(new MemberEvent.Stopped());
  }

  private synchronized void end(MemberEvent last) {
    if (!hasEnded) {
      hasEnded = true;
      finish();
      for (Tenure tenure : tenures) {
        tenure.lapse();
        listener.accept(new OwnerMachine.Lapsed(tenure));
      }
      listener.accept(new OwnerMachine.Reported(last));
    }
  }
}
