package io.kaiku.shaping;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ForwardingSubstream;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.traffic.ServiceClass;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** A substream whose outbound bytes are sent under a lease. */
public final class MeteredSubstream extends ForwardingSubstream {
  private final Flow.Subscriber<Bytes> outbound;

  /** Wraps a substream, which is reset when the lease expires. The caller closes the lease. */
  public MeteredSubstream(Substream substream, Lease lease) {
    super(substream);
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
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }
}
