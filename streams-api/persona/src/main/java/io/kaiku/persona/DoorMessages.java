package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.Signalling;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * Carries sealed messages between a door and its callers, one per substream of a relayed
 * connection.
 */
final class DoorMessages {
  /** The channel that every door is part of. The delay allows for setting up a circuit. */
  static final ChannelRoute ROUTE = new ChannelRoute("door", 1_000, Optional.empty());

  private static final List<String> PROTOCOL = List.of("/kaiku/door/1.0.0");
  private static final long TIMEOUT_MS = 10_000;

  private DoorMessages() {}

  /** Passes inbound messages to a receiver, on an event loop. */
  static void receive(Endpoint endpoint, BiConsumer<ChannelRoute, Bytes> receiver) {
    var unused =
        endpoint
            .swarm()
            .handle(
                PROTOCOL,
                substream -> {
                  FramedStream stream = framed(endpoint, substream);
                  stream.closeWrite();
                  var unusedRead =
                      stream
                          .read()
                          .thenAccept(
                              message -> {
                                receiver.accept(
                                    ROUTE.via(substream.connection().remotePeer()), message);
                                var unusedEnd = stream.read();
                              });
                });
  }

  /** Sends a message to a connected peer, at best effort. */
  static void send(Endpoint endpoint, PeerId to, Bytes message) {
    var unused =
        endpoint
            .swarm()
            .openConnected(to, PROTOCOL)
            .thenAccept(
                substream -> {
                  FramedStream stream = framed(endpoint, substream);
                  stream.write(message);
                  stream.closeWrite();
                  var unusedEnd = stream.read();
                });
  }

  private static FramedStream framed(Endpoint endpoint, Substream substream) {
    var stream = new FramedStream(substream, Signalling.SEALED_BYTES);
    var unused = stream.deadline(endpoint.tools().alarms(), TIMEOUT_MS);
    return stream;
  }
}
