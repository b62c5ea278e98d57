package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Subscribes to topics and prints their events. In JSON mode it also prints connections and remote
 * subscriptions.
 */
final class EventPrinter {
  private final Output output;
  private final Peer peer;
  private final long limit;

  /** Completes when the limit is reached or stdout is closed. */
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private long printed;
  private volatile boolean missed;

  private EventPrinter(Output output, Peer peer, long limit) {
    this.output = output;
    this.peer = peer;
    this.limit = limit;
  }

  /**
   * Prints events until the limit is reached or stdout is closed.
   *
   * @param limit the number of events to print, or 0 for no limit
   * @return the exit code, which indicates failure if any event was missed
   */
  static int print(
      CommandPeer live, TopicOptions options, List<String> topics, Output output, long limit)
      throws ExecutionException, InterruptedException {
    var printer = new EventPrinter(output, live.peer(), limit);
    if (output.isJson()) {
      printPeers(live.peer(), output);
    }
    for (var name : topics) {
      var topic = options.topic(live, name);
      var unused = topic.subscribe(Buffer.spilling(), printer.subscriber(name));
      if (output.isJson()) {
        printSubscribers(topic, output);
      }
    }
    printer.done.get();
    return printer.missed ? ExitCode.FAILED : ExitCode.OK;
  }

  /** Prints each peer that connects or disconnects, starting with those already connected. */
  static void printPeers(Peer peer, Output output) {
    var unused =
        peer.onPeers(
            change -> {
              switch (change) {
                case PeerChange.Connected(var remote) ->
                    output.event(
                        JsonFields.event("connected").put("peerId", remote.toString()),
                        () -> "connected " + remote);
                case PeerChange.Disconnected(var remote, var reason) ->
                    output.event(
                        JsonFields.event("disconnected")
                            .put("peerId", remote.toString())
                            .put("code", reason.code().name())
                            .put("reason", reason.sentence()),
                        () -> "disconnected " + remote + ": " + reason.sentence());
              }
            });
  }

  /** Prints each remote peer that subscribes to the topic. */
  private static void printSubscribers(Topic topic, Output output) {
    var known = new HashSet<PeerId>();
    var unused =
        topic.onPeers(
            current -> {
              known.retainAll(current.peers());
              for (var peer : current.peers()) {
                if (known.add(peer)) {
                  output.event(
                      JsonFields.event("subscribed")
                          .put("peerId", peer.toString())
                          .put("topic", topic.name()),
                      () -> peer + " subscribes to " + topic.name());
                }
              }
            });
  }

  private Flow.Subscriber<Received> subscriber(String topic) {
    return new Flow.Subscriber<>() {
      @Override
      public void onSubscribe(Flow.Subscription subscription) {
        subscription.request(Long.MAX_VALUE);
      }

      @Override
      public void onNext(Received event) {
        switch (event) {
          case TopicMessage message -> print(message);
          case Received.Missed(long count) -> {
            missed = true;
            output.notice(
                JsonFields.event("missed").put("topic", topic).put("count", count),
                () ->
                    "missed "
                        + count
                        + " events of "
                        + topic
                        + " because the output was read too slowly");
          }
        }
      }

      @Override
      public void onError(Throwable cause) {
        done.completeExceptionally(cause);
      }

      @Override
      public void onComplete() {}
    };
  }

  /**
   * Prints one event. It is synchronized because each topic has its own thread, and no event may
   * follow the last one.
   */
  private synchronized void print(TopicMessage message) {
    if (limit > 0 && printed == limit) {
      return;
    }
    printed++;
    var text = text(message.data());
    var data = text == null ? Base64.getEncoder().encodeToString(message.data().toArray()) : text;
    var fields =
        JsonFields.event("message")
            .put("topic", message.topic())
            .put("from", message.author().map(PeerId::toString).orElse(null))
            .put("dataCentre", message.author().map(peer::dataCentre).orElse(""))
            .put("bytes", message.data().size())
            .put("data", data);
    if (text == null) {
      fields.put("encoding", "base64");
    }
    output.event(fields, () -> data);
    if (printed == limit || output.isBroken()) {
      done.complete(null);
    }
  }

  private static @Nullable String text(Bytes data) {
    try {
      return data.strictUtf8();
    } catch (MalformedException e) {
      return null;
    }
  }
}
