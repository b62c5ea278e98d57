package io.kaiku.queue;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.queue.core.QueueGroupMember;
import io.kaiku.queue.core.QueueGroupMember.Command;
import io.kaiku.queue.core.QueueGroupMember.Tick;
import io.kaiku.queue.core.QueueGroupStatus;
import io.kaiku.services.Services;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.CallLimits;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.Status;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the other members of a queue group, and carries each exchange of statuses in a call.
 * Thread-safe.
 */
final class QueueGroupCalls implements Carrier<QueueGroupStatus> {
  private static final long TIMEOUT_MS = 2_000;

  /** The most peers that are called, including those whose offers are stale. */
  private static final int MAX_PEERS = 2 * QueueGroupMember.MAX_MEMBERS;

  private static final ThreadFactory THREADS = Thread.ofVirtual().name("kaiku-group").factory();

  private final Services services;
  private final Claim claim;
  private final Predicate<PeerId> members;
  private final Function<PeerId, @Nullable Denial> callers;
  private final QueueGroupWarnings log;
  private final CallLimits limits;
  private final Map<Long, CompletableFuture<@Nullable QueueGroupStatus>> responses =
      new ConcurrentHashMap<>();
  private final AtomicLong requests = new AtomicLong();

  QueueGroupCalls(
      Services services, String topic, String group, LocalPolicy lists, QueueGroupWarnings log) {
    this.services = services;
    this.claim = ServiceProtocols.memberOf(topic, group);
    Permission membership = claim.permission();
    this.members = peer -> services.authorizer().under(lists).selects(peer, membership);
    this.callers = peer -> services.authorizer().under(lists).check(peer, membership);
    this.log = log;
    this.limits = services.settings().limits().withMaxMessageBytes(QueueGroupStatus.MAX_BYTES);
  }

  /**
   * Offers the group.
   *
   * @param machine passes a request to the member's actor, or returns false if no actor is running
   */
  Services.Served serve(
      Predicate<In<Command, QueueGroupStatus, Tick>> machine,
      Supplier<CompletionStage<Void>> onDrain) {
    return services.serve(claim, 0, callers, call -> respond(call, machine), limits, onDrain);
  }

  /**
   * Asks the neighbours for the group's offers. The result is false if they have not responded in
   * time.
   */
  CompletionStage<Boolean> lookUp() {
    var environment = services.environment();
    return environment
        .bootstrapped()
        .get()
        .thenCompose(done -> environment.directory().lookUp(environment.peer(), claim));
  }

  Set<PeerId> offered() {
    return services.environment().directory().index().providersOf(claim).stream()
        .map(ServiceOffer::peer)
        .filter(members)
        .limit(MAX_PEERS)
        .collect(Collectors.toSet());
  }

  @Override
  public CompletionStage<QueueGroupStatus> ask(PeerId to, QueueGroupStatus status) {
    var response = new CompletableFuture<QueueGroupStatus>();
    THREADS
        .newThread(
            () -> {
              try {
                response.complete(call(to, status));
              } catch (CallFailure | RuntimeException e) {
                if (e instanceof CallFailure failure
                    && failure.status().code() == Status.PERMISSION_DENIED) {
                  log.refusedBy(to);
                }
                response.completeExceptionally(e);
              }
            })
        .start();
    return response;
  }

  private QueueGroupStatus call(PeerId to, QueueGroupStatus status) throws CallFailure {
    var request =
        new CallRequest(
            "",
            0,
            Map.of(),
            Map.of(),
            List.of(status.encode()),
            true,
            true,
            Deadline.inMs(TIMEOUT_MS),
            true,
            false,
            members,
            List.of(to),
            Bytes.EMPTY);
    return decode(services.client(claim, limits).newCall(request).call());
  }

  /** Waits for the actor without a timeout, so that the limits on calls also bound its mailbox. */
  private void respond(ServerCall call, Predicate<In<Command, QueueGroupStatus, Tick>> machine)
      throws CallFailure {
    QueueGroupStatus request = decode(Objects.requireNonNullElse(call.receive(), Bytes.EMPTY));
    long id = requests.incrementAndGet();
    var response = new CompletableFuture<@Nullable QueueGroupStatus>();
    responses.put(id, response);
    QueueGroupStatus status =
        machine.test(new In.Asked<>(call.caller(), id, request)) ? response.join() : null;
    responses.remove(id);
    if (status == null) {
      throw new CallFailure(
          Status.of(Status.UNAVAILABLE, "the member of the group is not running"));
    }
    call.reply(status.encode());
  }

  @Override
  public void reply(long requestId, QueueGroupStatus status) {
    CompletableFuture<@Nullable QueueGroupStatus> response = responses.get(requestId);
    if (response != null) {
      response.complete(status);
    }
  }

  /** Fails the requests that an actor has left without a response. */
  void failRequests() {
    responses.values().forEach(response -> response.complete(null));
  }

  private static QueueGroupStatus decode(Bytes encoded) throws CallFailure {
    try {
      return QueueGroupStatus.decode(encoded);
    } catch (MalformedException e) {
      throw new CallFailure(
          Status.of(Status.INTERNAL, "malformed group status: " + e.getMessage()), e);
    }
  }
}
