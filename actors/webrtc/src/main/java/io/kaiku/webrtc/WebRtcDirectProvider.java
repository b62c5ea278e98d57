package io.kaiku.webrtc;

import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.netty.socket.TransportProvider;

/** Adds the WebRTC Direct listener to every peer of a process that has this jar. */
public final class WebRtcDirectProvider implements TransportProvider {
  @Override
  public Transport create(TransportEnvironment environment) {
    return new WebRtcDirectTransport(environment);
  }
}
