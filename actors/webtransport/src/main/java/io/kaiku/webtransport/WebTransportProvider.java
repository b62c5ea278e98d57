package io.kaiku.webtransport;

import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.netty.socket.TransportProvider;
import java.time.Duration;
import java.time.InstantSource;

/** Lets a peer listen on {@code /udp/…/quic-v1/webtransport}. */
public final class WebTransportProvider implements TransportProvider {
  @Override
  public Transport create(TransportEnvironment environment) {
    return create(environment, CertificateSchedule.PERIOD, InstantSource.system());
  }

  /** Creates a transport whose certificates rotate with another period and clock, for tests. */
  public static Transport create(
      TransportEnvironment environment, Duration period, InstantSource clock) {
    CertificateSchedule certificates =
        new CertificateSchedule(environment.identity(), period, clock);
    return new QuicTransport(
        environment,
        new WebTransportServer(environment.identity(), environment.network(), certificates));
  }
}
