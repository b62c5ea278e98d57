package io.kaiku.border.actor;

import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.CircuitStatus;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.relay.actor.CircuitSplice;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.netty.socket.DedicatedSocket;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.shaping.AdmissionResult;
import io.kaiku.shaping.InboundRequest;
import io.kaiku.shaping.Lease;
import io.kaiku.shaping.MeteredSubstream;
import io.kaiku.shaping.TrafficControl;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Performs the decisions of the {@link RouteTable} on inbound requests for circuits. It runs on the
 * event loops, so circuits need no actor and survive its restart. Thread-safe.
 */
final class CircuitForwarder {
  private static final long REQUEST_TIMEOUT_MS = 10_000;

  private final ProtocolContext context;
  private final PathOpener opener;
  private final DedicatedHops hops;
  private final Supplier<RouteTable> table;
  private final TrafficControl traffic;
  private final PeerQuota quota;
  private final Consumer<PathStream> onAccepted;
  private final AtomicInteger circuits = new AtomicInteger();

  CircuitForwarder(
      ProtocolContext context,
      DedicatedHops hops,
      Supplier<RouteTable> table,
      TrafficControl traffic,
      PeerQuota.Bounds limits,
      Consumer<PathStream> onAccepted) {
    this.context = context;
    this.opener = new PathOpener(context, hops);
    this.hops = hops;
    this.table = table;
    this.traffic = traffic;
    this.quota = new PeerQuota(limits);
    this.onAccepted = onAccepted;
  }

  /** Returns the number of circuits that are being forwarded. */
  int circuits() {
    return circuits.get();
  }

  /** Takes over an inbound substream that requests a shared or a dedicated path. */
  void accept(Substream substream) {
    var stream = new FramedStream(substream, CircuitPath.MAX_BYTES);
    var unusedDeadline = stream.deadline(context.tools().alarms(), REQUEST_TIMEOUT_MS);
    var unused =
        stream
            .read(CircuitPath::decode)
            .whenComplete(
                (path, failure) -> {
                  if (failure == null) {
                    onRequest(stream, path);
                  } else {
                    stream.reset(ErrorCode.PROTOCOL_VIOLATION);
                    report(stream, "border.unreadable", () -> Causes.describe(failure));
                  }
                });
  }

  private void onRequest(FramedStream stream, CircuitPath path) {
    RouteTable.Decision decision =
        stream.connection().relayed()
            ? new RouteTable.Respond(CircuitStatus.DENIED)
            : table.get().decide(stream.connection().remotePeer(), path, opener::isConnected);
    switch (decision) {
      case RouteTable.Respond(CircuitStatus status) when status == CircuitStatus.OK -> {
        if (DedicatedHops.isControl(stream)) {
          var unused = hops.admitEnd(stream).thenAccept(socket -> confirm(stream, socket, path));
        } else {
          confirm(stream, stream, path);
        }
      }
      case RouteTable.Respond(CircuitStatus status) -> refuse(stream, status);
      case RouteTable.Forward(PeerId next) -> admit(stream, path, next);
    }
  }

  private void confirm(FramedStream stream, Substream carrier, CircuitPath path) {
    stream.clearDeadline();
    stream.write(CircuitStatus.OK.encode());
    onAccepted.accept(new PathStream(carrier, path));
  }

  private void admit(FramedStream stream, CircuitPath path, PeerId next) {
    PeerId source = path.source().peer();
    if (!quota.enter(source)) {
      refuse(stream, CircuitStatus.LIMIT_EXCEEDED);
      return;
    }
    circuits.incrementAndGet();
    Registration keepsPrevious = context.swarm().protect(stream.connection().remotePeer());
    Registration keepsNext = context.swarm().protect(next);
    var unused =
        stream
            .closed()
            .thenRun(
                () -> {
                  circuits.decrementAndGet();
                  quota.leave(source);
                  keepsPrevious.close();
                  keepsNext.close();
                });
    if (!traffic.appliesTo(ServiceClass.RELAYED)) {
      forward(stream, path, next, null);
      return;
    }
    var request =
        new InboundRequest(
            ServiceClass.RELAYED,
            source,
            stream.connection().remoteAddress(),
            CircuitPath.PROTOCOL,
            Optional.of(path.destination().peer()));
    var unusedAdmission =
        traffic
            .admit(request, context.tools())
            .thenAccept(
                result -> {
                  switch (result) {
                    case AdmissionResult.Admitted(Lease lease) -> {
                      var unusedLease = stream.closed().thenRun(lease::close);
                      forward(stream, path, next, lease);
                    }
                    case AdmissionResult.Refused refused ->
                        refuse(
                            stream,
                            refused.denied() ? CircuitStatus.DENIED : CircuitStatus.LIMIT_EXCEEDED);
                  }
                });
  }

  /** Splices at once. The response of the later hops returns as the first bytes of the circuit. */
  private void forward(FramedStream from, CircuitPath path, PeerId next, @Nullable Lease lease) {
    if (DedicatedHops.isControl(from)) {
      var unused = hops.admit(from).thenAccept(socket -> forward(from, socket, path, next, lease));
      return;
    }
    var unused =
        opener
            .request(next, path, CircuitPath.PROTOCOL)
            .whenComplete(
                (to, failure) -> {
                  if (failure == null) {
                    from.clearDeadline();
                    splice(from, to, lease);
                  } else {
                    refuse(from, CircuitStatus.NO_LINK);
                  }
                });
  }

  /**
   * Opens the next hop of a dedicated path. The control streams are spliced too, so the response, a
   * reset and the loss of a link reach both ends.
   */
  private void forward(
      FramedStream from,
      DedicatedSocket previous,
      CircuitPath path,
      PeerId next,
      @Nullable Lease lease) {
    var unused =
        opener
            .request(next, path, CircuitPath.DEDICATED_PROTOCOL)
            .thenCompose(
                to -> {
                  var unusedDeadline = to.deadline(context.tools().alarms(), REQUEST_TIMEOUT_MS);
                  return hops.open(to, from.connection().loop())
                      .thenAccept(
                          following -> {
                            if (lease == null) {
                              DedicatedSocket.splice(
                                  previous,
                                  following,
                                  bytes -> context.tools().counters().count("relay.bytes", bytes));
                            } else {
                              splice(previous, following, lease);
                            }
                            from.clearDeadline();
                            to.clearDeadline();
                            splice(from, to, lease);
                          });
                })
            .exceptionally(
                failure -> {
                  from.reset(ErrorCode.NO_ERROR);
                  report(from, "border.refused.dedicated", () -> Causes.describe(failure));
                  return null;
                });
  }

  private void splice(Substream from, Substream to, @Nullable Lease lease) {
    UnaryOperator<Substream> meter =
        each -> lease == null ? each : new MeteredSubstream(each, lease);
    var unused =
        CircuitSplice.start(meter.apply(from), meter.apply(to), CircuitLimit.NONE, context.tools());
  }

  /** Responds, and leaves it to the source or to the deadline to end the substream. */
  private void refuse(FramedStream stream, CircuitStatus status) {
    if (DedicatedHops.isControl(stream)) {
      stream.reset(ErrorCode.NO_ERROR); // The circuit stays on its shared path, whatever the cause.
    } else {
      stream.write(status.encode());
      stream.closeWrite();
    }
    report(stream, "border.refused." + status.name().toLowerCase(Locale.ROOT), status::description);
  }

  private void report(FramedStream stream, String event, Supplier<String> cause) {
    context.tools().counters().count(event);
    context
        .tools()
        .log()
        .note(event, stream.connection().remotePeer(), () -> "refused a circuit: " + cause.get());
  }
}
