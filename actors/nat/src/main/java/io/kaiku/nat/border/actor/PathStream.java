package io.kaiku.nat.border.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.border.core.CircuitPath;
import io.kaiku.nat.border.core.Hop;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/** A substream to a border node whose bytes are forwarded along a path. It carries one circuit. */
record PathStream(Substream stream, CircuitPath path) implements Substream {

  /** Returns the address of the site at the other end. */
  Multiaddr remoteSite() {
    Hop remote = direction() == Direction.OUTBOUND ? path.destination() : path.source();
    return SiteAddress.of(remote.site());
  }

  @Override
  public long id() {
    return stream.id();
  }

  @Override
  public String protocol() {
    return stream.protocol();
  }

  @Override
  public Connection connection() {
    return stream.connection();
  }

  @Override
  public Direction direction() {
    return stream.direction();
  }

  @Override
  public Flow.Publisher<Bytes> inbound() {
    return stream.inbound();
  }

  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return stream.outbound();
  }

  @Override
  public void reset(ErrorCode code) {
    stream.reset(code);
  }

  @Override
  public CompletionStage<End> closed() {
    return stream.closed();
  }
}
