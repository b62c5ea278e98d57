package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/** The base of a wrapper around a substream. It forwards everything except datagrams. */
public abstract class ForwardingSubstream implements Substream {
  protected final Substream substream;

  protected ForwardingSubstream(Substream substream) {
    this.substream = substream;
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
    return substream.outbound();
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
