package io.kaiku.streams.rpc;

import io.kaiku.json.Difference;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.services.Services;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.KeyRouter;
import io.kaiku.services.call.PendingCall;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceClient;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.Status;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.ContextFuture;
import io.kaiku.streams.internal.flow.ObservedFuture;
import io.kaiku.streams.internal.observe.Observations;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What request topics and RPC services share: their access lists, serving, and the start of calls.
 */
final class ServiceHandle {
  private static final Logger LOG = LoggerFactory.getLogger(RpcSystem.class);
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");
  private static final ThreadFactory THREADS = Thread.ofVirtual().name("kaiku-call").factory();

  /** The time after a crash within which its keys have new owners. */
  private static final long FAIL_OVER_MS = 12_000;

  private static final long READY_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  final Peer peer;
  final String name;

  private final Services services;
  final Claim claim;
  private final Declaration declaration;
  private final Observations observations;
  private final LocalPolicy lists;
  private final Permission serving;
  private final Permission calling;
  private final LogThrottle failureLog = new LogThrottle();

  /** A blocking call. */
  @FunctionalInterface
  interface Blocking<T> {
    T get() throws CallFailure;
  }

  ServiceHandle(
      Peer peer, String name, String protocol, ServiceRules rules, Declaration declaration) {
    this.peer = peer;
    this.name = name;
    this.claim = ServiceProtocols.serverOf(protocol, name);
    this.declaration = declaration;
    this.serving = claim.permission();
    this.calling = new Permission(Right.CALL, name);
    this.services = peer.runtime().services();
    this.observations = peer.runtime().observations();
    peer.runtime().assumedNames().check("services", "access", name);
    this.lists = checked("rules", () -> services.listsOf(name, rules.servers, rules.callers));
  }

  private Authorizer authorizer() {
    return services.authorizer().under(lists);
  }

  /** Returns a name if it is valid for a service or a method. */
  static String checkName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new KaikuException.Misconfigured(
          "name",
          "\"" + name + "\" is not a valid name",
          "use 1 to 128 letters, digits, dots, hyphens and underscores");
    }
    return name;
  }

  /** Reports an illegal argument as a {@link KaikuException}. */
  static <T> T checked(String argument, Supplier<T> operation) {
    try {
      return operation.get();
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(argument, e);
    }
  }

  Registration serve(int version, ServerCall.Handler handler) {
    Services.Served served = serve(version, handler, null);
    return () -> {
      var unused = served.close();
    };
  }

  /** See {@link Services#serve} for {@code onDrain}. */
  Services.Served serve(
      int version, ServerCall.Handler handler, @Nullable Supplier<CompletionStage<Void>> onDrain) {
    if (services.isStopping()) {
      throw new KaikuException.Stopped("serving " + name);
    }
    Denial denial = authorizer().check(peer.id(), serving);
    if (denial != null && denial.kind() == Denial.Kind.NOT_GRANTED) {
      throw new KaikuException.Misconfigured(
          "policy", denial.text(), "apply a policy with that line");
    }
    if (denial != null && denial.kind() == Denial.Kind.UNLISTED) {
      throw new KaikuException.Misconfigured(
          "servers",
          "this peer, " + peer.id() + ", is not among the servers of " + name,
          "add it to the list, and give it a key file so that it keeps its ID");
    }
    try {
      return checked(
          "serve",
          () ->
              services.serve(
                  claim,
                  version,
                  this::checkCaller,
                  comparing(handler),
                  services.settings().limits(),
                  onDrain));
    } catch (ProtocolInUseException e) {
      throw new KaikuException.AlreadyServed(List.of(claim.protocol()), e);
    }
  }

  /** Returns a handler that first compares the caller's types with the local ones. */
  private ServerCall.Handler comparing(ServerCall.Handler handler) {
    return new ServerCall.Handler() {
      @Override
      public void handle(ServerCall call) throws CallFailure {
        handler.handle(call);
      }

      @Override
      public @Nullable String mismatchOf(ServerCall call) {
        Difference found = declaration.compare(call.method(), call.declaration());
        if (found == null || (call.isLastResort() && !found.unrelated())) {
          return null;
        }
        warn(call.caller(), found);
        return describe(found);
      }
    };
  }

  private String describe(Difference found) {
    return "the caller and the server of " + name + " declare different types: " + found.text();
  }

  private void warn(PeerId remote, Difference found) {
    services
        .environment()
        .peer()
        .tools()
        .log()
        .warn(
            "call.mismatch",
            remote,
            () ->
                describe(found)
                    + "; use matching types, or give unrelated services different names");
  }

  /** Returns the place of the operations on a method, whose name is empty for a request. */
  OperationPoint point(Kind kind, String method) {
    return observations.point(kind, name, method);
  }

  /** Logs and counts the failure of a handler. */
  void onHandlerFailed(Throwable cause) {
    services.environment().counters().count("call.handler_threw");
    long count = failureLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.warn(
          "a handler of {} failed on {} calls, whose callers get INTERNAL; the last failure"
              + " follows",
          name,
          count,
          cause);
    }
  }

  /** Returns the deadline of a call with a key and without a timeout, which outlasts a crash. */
  Duration timeoutByKey() {
    return Duration.ofMillis(services.settings().timeoutMs() + FAIL_OVER_MS);
  }

  KeyRouter router() {
    return services.router(claim);
  }

  /**
   * Returns the start of a call. Its deadline runs from now.
   *
   * @param streams whether messages follow the first frame in either direction
   */
  CallRequest request(
      CallOptions options,
      String method,
      int minVersion,
      List<Bytes> messages,
      boolean end,
      boolean streams) {
    Bytes declared = declaration.forCall(method);
    Deadline deadline =
        options.timeout != null
            ? Deadline.inMs(Math.max(1, TimeUnit.MILLISECONDS.convert(options.timeout)))
            : streams ? Deadline.NONE : Deadline.inMs(services.settings().timeoutMs());
    ServedCall outer = ServedCall.current();
    List<PeerId> targets =
        options.target.isEmpty()
            ? List.of()
            : checked("target", () -> services.locate(options.target));
    // A name without peers must not mean any peer.
    Predicate<PeerId> permitted =
        options.target.isEmpty() || !targets.isEmpty() ? this::isServer : anyPeer -> false;
    return new CallRequest(
        method,
        minVersion,
        options.context,
        options.headers,
        messages,
        end,
        !streams,
        outer == null ? deadline : deadline.min(outer.call.deadline()),
        options.idempotent,
        options.resumable,
        permitted,
        targets,
        declared);
  }

  private @Nullable Denial checkCaller(PeerId caller) {
    return authorizer().check(caller, calling);
  }

  private boolean isServer(PeerId provider) {
    // A target that has yet to be dialed has shown no certificate so far.
    return services.authorizer().allowsEveryone(serving)
        ? authorizer().ruleOut(provider, null, serving) == null
        : authorizer().selects(provider, serving);
  }

  /** Returns the service to which a call is attributed, or an empty string. */
  String serviceOf(ServerCall call) {
    Authorizer authorizer = services.authorizer();
    return Objects.requireNonNullElse(
        authorizer.attribute(
            authorizer.serviceOf(call.caller()),
            call.headers().get(Authorizer.ACTING_FOR_HEADER),
            calling),
        "");
  }

  ServiceClient client() {
    return services.client(claim);
  }

  /** Runs a call on this thread, and throws its failure as a {@link KaikuException}. */
  <T> T run(String operation, @Nullable PendingCall call, Blocking<T> work) {
    if (services.isStopped()) {
      throw new KaikuException.Stopped(operation);
    }
    return finish(operation, call, work);
  }

  private static <T> T finish(String operation, @Nullable PendingCall call, Blocking<T> work) {
    try {
      return work.get();
    } catch (CallFailure failure) {
      throw toException(operation, call == null ? null : call.server(), failure);
    }
  }

  /**
   * Runs a call on a virtual thread, which also runs the callbacks. If the request can be sent at
   * once, that thread starts only with the response. Completing the future in any way cancels the
   * call.
   */
  <T> CompletableFuture<T> runAsync(
      String operation, @Nullable PendingCall call, Blocking<T> work) {
    // An ordinary callback would end the observation only after those of the caller.
    CompletableFuture<T> result =
        observations.isActive() ? new ObservedFuture<>() : new ContextFuture<>();
    if (call != null) {
      var unused = result.whenComplete((value, failure) -> call.cancel());
    }
    Thread thread =
        THREADS.newThread(
            () -> {
              try {
                result.complete(finish(operation, call, work));
              } catch (RuntimeException | Error e) {
                result.completeExceptionally(e);
              }
            });
    if (services.isStopped()) {
      result.completeExceptionally(new KaikuException.Stopped(operation));
    } else if (call == null) {
      thread.start();
    } else {
      call.sendAhead(thread::start);
    }
    return result;
  }

  /** Waits until a number of replicas are known, and returns their peer IDs. */
  CompletionStage<List<String>> ready(int replicas, Duration timeout) {
    CallRequest probe =
        request(CallOptions.defaults().withTimeout(timeout), "", 0, List.of(), true, false);
    return runAsync(
        "waiting for " + name,
        null,
        () -> {
          while (true) {
            CallFailure failure;
            try {
              List<PeerId> found = client().discover(probe);
              if (found.size() >= replicas) {
                return found.stream().map(PeerId::toString).sorted().toList();
              }
              failure =
                  new CallFailure(
                      Status.refusal(
                          Status.DEADLINE_EXCEEDED,
                          "only " + found.size() + " of " + replicas + " replicas are known"));
            } catch (CallFailure none) {
              failure = none;
            }
            if (probe.deadline().hasPassed() || services.isStopped()) {
              throw failure;
            }
            LockSupport.parkNanos(READY_POLL_NANOS);
          }
        });
  }

  static CallException toException(String operation, @Nullable PeerId server, CallFailure failure) {
    Status status = failure.status();
    CallException translated =
        failure.isNoResponders()
            ? new CallException.NoResponders(operation, status.description())
            : new CallException(
                operation,
                CallException.Code.of(status.code()),
                status.description(),
                status.details(),
                server == null ? "" : server.toString(),
                !status.notTaken());
    Throwable cause = failure.getCause();
    return cause == null ? translated : Causes.attach(translated, cause);
  }

  /** Encodes a value of the local peer. */
  static <T> Bytes encode(Codec<T> codec, T value) throws CallFailure {
    try {
      return Objects.requireNonNull(codec.encode(value), "the codec returned null");
    } catch (RuntimeException e) {
      throw new CallFailure(
          Status.refusal(
              CallException.Code.INVALID_ARGUMENT.number(),
              "the request cannot be encoded: " + Causes.describe(e)),
          e);
    }
  }

  /** Encodes what a handler has returned. The cause is only logged, because it may be private. */
  <T> Bytes encodeResponse(Codec<T> codec, T value) throws CallFailure {
    try {
      return Objects.requireNonNull(codec.encode(value), "the codec returned null");
    } catch (RuntimeException e) {
      onHandlerFailed(e);
      throw new CallFailure(
          Status.of(
              Status.INTERNAL,
              "the handler has run, but the server's codec cannot encode its response"));
    }
  }

  /** Decodes what a caller has sent. */
  <T> T decodeRequest(ServerCall call, Codec<T> codec, @Nullable Bytes message) {
    try {
      if (message != null) {
        return codec.decode(message);
      }
    } catch (RuntimeException e) {
      throw Causes.attach(
          new CallException(
              CallException.Code.INVALID_ARGUMENT,
              "the request cannot be decoded as "
                  + codec.contentType()
                  + ": "
                  + Causes.describe(e)),
          e);
    }
    throw new CallException(
        CallException.Code.INVALID_ARGUMENT, "the request has too few messages or arguments");
  }

  /** Decodes what a server has sent. */
  <T> T decodeResponse(Codec<T> codec, Bytes message) throws CallFailure {
    try {
      return codec.decode(message);
    } catch (RuntimeException e) {
      throw new CallFailure(
          Status.of(
              Status.INTERNAL,
              "the response cannot be decoded as "
                  + codec.contentType()
                  + ": "
                  + Causes.describe(e)),
          e);
    }
  }
}
