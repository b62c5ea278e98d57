package io.kaiku.shaping;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.ServiceClass;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** A substream whose outbound bytes are sent under a lease. */
public final class MeteredSubstream implements Substream {
  private final Substream substream;
  private final Flow.Subscriber<Bytes> outbound;

  /** Wraps a substream, which is reset when the lease expires. The caller closes the lease. */
  public MeteredSubstream(Substream substream, Lease lease) {
    this.substream = substream;
    this.outbound = lease.meter(substream.outbound());
    var unused = lease.expired().thenRun(() -> substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED));
  }

  /**
   * Passes an inbound substream of the class {@link ServiceClass#DIRECT} to a handler if it is
   * admitted, and resets it otherwise.
   */
  public static void admit(
      TrafficControl traffic, Tools tools, Substream substream, Consumer<Substream> handler) {
    if (!traffic.appliesTo(ServiceClass.DIRECT)) {
      handler.accept(substream);
      return;
    }
    var unused =
        traffic
            .admit(InboundRequest.of(ServiceClass.DIRECT, substream), tools)
            .thenAccept(
                result -> {
                  switch (result) {
                    case AdmissionResult.Admitted(Lease lease) -> {
                      var unusedClose = substream.closed().thenRun(lease::close);
                      handler.accept(new MeteredSubstream(substream, lease));
                    }
                    case AdmissionResult.Refused refused ->
                        substream.reset(
                            refused.denied() ? ErrorCode.GATED : ErrorCode.RESOURCE_LIMIT_EXCEEDED);
                  }
                });
  }

  @Override
  public long id() {
    return substream.id();
  }

  @Override
  public String protocol() {
    return substream.protocol();
  }

  @Override
  public Connection connection() {
    return substream.connection();
  }

  @Override
  public Direction direction() {
    return substream.direction();
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return substream.inbound();
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }

  @Override
  public void reset(ErrorCode code) {
    substream.reset(code);
  }

  @Override
  public CompletionStage<End> closed() {
    return substream.closed();
  }

  @Override
  public String toString() {
    return substream.toString();
  }
}
