package io.kaiku.natlab;

import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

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
    Set<Map<String, String>> seen = new HashSet<>();
    Lab.every(
        200,
        () -> {
          for (RemotePeer remote : peer.peers().toCompletableFuture().join()) {
            for (RemotePeer.Link link : remote.connections()) {
              var client =
                  Map.of(
                      "peer",
                      remote.id().toString(),
                      "ip",
                      link.address().ip().orElseThrow().getHostAddress());
              if (seen.add(client)) {
                Lab.emit("client", client);
              }
            }
          }
        });
    Lab.emit("ready", Map.of("peerId", peer.id().toString()));
    Lab.handleCommands(words -> {});
  }
}
