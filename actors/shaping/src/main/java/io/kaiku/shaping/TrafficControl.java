package io.kaiku.shaping;

import com.typesafe.config.Config;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.Accounting;
import io.kaiku.node.traffic.Admission;
import io.kaiku.node.traffic.Grant;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.node.traffic.ServiceRequest;
import io.kaiku.shaping.AdmissionResult.Admitted;
import io.kaiku.shaping.AdmissionResult.Refused;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Admits the requests for service of one peer, and issues a {@link Lease} for each. It outlives the
 * actors. Thread-safe; no method blocks.
 */
public final class TrafficControl {
  private static final Refused UNDECIDED =
      new Refused(false, "the admission check failed or is overloaded");

  final TrafficSettings settings;
  final Pacer pacer;
  final @Nullable UsageReporter reporter;
  private final @Nullable Admission admission;

  /**
   * Limits the calls of the admission hook, including those that have timed out but not returned.
   */
  private final Semaphore calls;

  private final Set<Lease> leases = ConcurrentHashMap.newKeySet();

  /**
   * Creates an instance for one peer. Without an admission hook, every request gets an unlimited
   * grant.
   */
  public TrafficControl(
      TrafficSettings settings, @Nullable Admission admission, @Nullable Accounting accounting) {
    this.settings = settings;
    this.admission = admission;
    this.pacer = new Pacer(settings);
    this.reporter =
        accounting == null ? null : new UsageReporter(accounting, settings.accountingIntervalMs());
    this.calls = new Semaphore(settings.maxConcurrentAdmissions());
  }

  /** Returns an instance without hooks, for the settings below {@code kaiku}. */
  public static TrafficControl withoutHooks(Config kaiku) {
    return new TrafficControl(TrafficSettings.parse(kaiku.getConfig("traffic")), null, null);
  }

  /** Returns whether a hook or a rate applies to a class. */
  public boolean appliesTo(ServiceClass serviceClass) {
    return admission != null
        || reporter != null
        || settings.rate() > 0
        || Objects.requireNonNull(settings.classes().get(serviceClass)).rate() > 0;
  }

  /**
   * Decides on a request.
   *
   * @param tools those of the module that serves the request
   * @return never fails, and completes on any thread
   */
  public CompletionStage<AdmissionResult> admit(ServiceRequest request, Tools tools) {
    Admission hook = admission;
    if (hook == null) {
      return CompletableFuture.completedFuture(resultOf(request, Grant.unlimited(), tools));
    }
    var result = new CompletableFuture<AdmissionResult>();
    if (!calls.tryAcquire()) {
      fail(result, request, tools, "has kaiku.traffic.admission.max-concurrent calls in progress");
      return result;
    }
    Thread call =
        Thread.ofVirtual().name("kaiku-admission").start(() -> call(hook, request, tools, result));
    Registration timer =
        tools
            .alarms()
            .in(
                settings.admissionTimeoutMs(),
                () -> {
                  if (fail(result, request, tools, "exceeded kaiku.traffic.admission.timeout")) {
                    call.interrupt();
                  }
                });
    var unused = result.thenRun(timer::close);
    return result;
  }

  /**
   * Closes all leases. The result completes when the accounting hook has been called with their
   * final reports.
   */
  public CompletionStage<Void> stop() {
    leases.forEach(Lease::close);
    return reporter == null ? CompletableFuture.completedFuture(null) : reporter.stop();
  }

  void remove(Lease lease) {
    leases.remove(lease);
  }

  private void call(
      Admission hook,
      ServiceRequest request,
      Tools tools,
      CompletableFuture<AdmissionResult> result) {
    Grant grant;
    try {
      grant = Objects.requireNonNull(hook.admit(request), "it returned null instead of a Grant");
    } catch (Exception | Error thrown) {
      fail(result, request, tools, "failed: " + thrown);
      return;
    } finally {
      calls.release();
    }
    AdmissionResult decided = resultOf(request, grant, tools);
    if (!result.complete(decided) && decided instanceof Admitted(Lease late)) {
      late.close(); // the final report shows the application that its grant was not used
    }
  }

  private AdmissionResult resultOf(ServiceRequest request, Grant grant, Tools tools) {
    Optional<String> denial = grant.denial();
    tools
        .counters()
        .count("traffic." + request.serviceClass() + (denial.isPresent() ? ".denied" : ".granted"));
    if (denial.isPresent()) {
      return new Refused(true, denial.get());
    }
    var lease = new Lease(this, request, grant, tools);
    leases.add(lease);
    lease.start();
    return new Admitted(lease);
  }

  /** Refuses a request unless it has a result. Returns whether it had none. */
  private static boolean fail(
      CompletableFuture<AdmissionResult> result,
      ServiceRequest request,
      Tools tools,
      String problem) {
    if (!result.complete(UNDECIDED)) {
      return false;
    }
    tools.counters().count("traffic.admission_failed");
    tools
        .log()
        .warn(
            "traffic.admission_failed",
            request.peer(),
            () ->
                "refused "
                    + request.serviceClass()
                    + " service, because the admission hook "
                    + problem);
    return true;
  }
}
