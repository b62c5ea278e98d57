package io.kaiku.examples;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.Peer;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * A custom protocol, written as a Pekko flow, that echoes its input with end-to-end back-pressure.
 */
public final class Echo {
  static final String PROTOCOL = "/echo/1.0.0";

  private Echo() {}

  /** Starts a peer that serves the echo protocol. */
  static Peer serve(String listen) {
    Peer peer = Peer.builder().listen(listen).startBlocking();
    peer.handle(PROTOCOL, caller -> Flow.of(ByteString.class));
    return peer;
  }

  /** Sends a text to the server at the address and returns the echo. */
  static CompletionStage<String> call(Peer peer, Multiaddr address, String text) {
    return peer.connect(address)
        .thenCompose(
            server ->
                Source.single(ByteString.fromString(text))
                    .via(peer.flow(server, PROTOCOL))
                    .runFold(ByteString.emptyByteString(), ByteString::concat, peer.system()))
        .thenApply(ByteString::utf8String);
  }
}
