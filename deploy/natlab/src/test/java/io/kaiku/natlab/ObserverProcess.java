package io.kaiku.natlab;

import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import java.util.Map;
import java.util.stream.Stream;

/** A seed that reports all it sees of a topic: each message, and each peer with its address. */
public final class ObserverProcess {
  private ObserverProcess() {}

  /** Joins the topic in the argument, and runs until its input ends. */
  public static void main(String[] arguments) {
    Peer peer = Peer.builder().listen("/ip4/0.0.0.0/tcp/4001").startBlocking();
    var unusedMessages =
        peer.topic(arguments[0], TopicRules.unsigned())
            .source(Buffer.spilling())
            .collectType(TopicMessage.class)
            .runForeach(
                message -> Lab.emit("message", Map.of("hex", message.data().hex())), peer.system());
    Lab.emitChanges(
        "client",
        () -> Service.await(peer.peers()).stream().flatMap(ObserverProcess::addressesOf).toList());
    Lab.emit("ready", Map.of("peerId", peer.id().toString()));
    Lab.handleCommands(words -> {});
  }

  private static Stream<Map<String, ?>> addressesOf(RemotePeer remote) {
    return remote.connections().stream()
        .map(link -> link.address().ip().orElseThrow().getHostAddress())
        .map(ip -> Map.of("peer", remote.id().toString(), "ip", ip));
  }
}
