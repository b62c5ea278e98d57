package io.kaiku.payments;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ForwardingSubstream;
import java.util.concurrent.Flow;

/** The substream of a sale, as the protocol that is sold sees it. */
final class PaidSubstream extends ForwardingSubstream {

  private final String protocol;
  private final Flow.Publisher<Bytes> inbound;
  private final Flow.Subscriber<Bytes> outbound;

  PaidSubstream(
      Substream substream,
      String protocol,
      Flow.Publisher<Bytes> inbound,
      Flow.Subscriber<Bytes> outbound) {
    super(substream);
    this.protocol = protocol;
    this.inbound = inbound;
    this.outbound = outbound;
  }

  @Override
  public String protocol() {
    return protocol;
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return inbound;
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return outbound;
  }
}
