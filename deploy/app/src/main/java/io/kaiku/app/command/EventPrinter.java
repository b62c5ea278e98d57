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
import io.kaiku.streams.topic.Overflow;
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

/** Takes part in topics and prints their events, and as JSON also who comes and goes. */
final class EventPrinter {
  private final Output output;
  private final Peer peer;
  private final long enough;

  /** Completes when enough events have been printed, or nobody reads them any more. */
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private long printed;
  private volatile boolean missed;

  private EventPrinter(Output output, Peer peer, long enough) {
    this.output = output;
    this.peer = peer;
    this.enough = enough;
  }

  /**
   * Prints until there are enough, or nobody reads any more.
   *
   * @param enough events; 0: no end
   * @return the exit code, which says whether every event was printed
   */
  static int print(
      CommandPeer live, TopicOptions options, List<String> topics, Output output, long enough)
      throws ExecutionException, InterruptedException {
    var printer = new EventPrinter(output, live.peer(), enough);
    if (output.isJson()) {
      printPeers(live.peer(), output);
    }
    for (var name : topics) {
      var topic = options.topic(live, name);
      var unused = topic.subscribe(Buffer.of(Overflow.BACKPRESSURE), printer.subscriber(name));
      if (output.isJson()) {
        printSubscribers(topic, output);
      }
    }
    printer.done.get();
    return printer.missed ? ExitCode.FAILED : ExitCode.OK;
  }

  /** Prints who connects and disconnects, beginning with those who are there. */
  static void printPeers(Peer peer, Output output) {
    var unused =
        peer.onPeers(
            change -> {
              switch (change) {
                case PeerChange.Connected(var who) ->
                    output.event(
                        JsonFields.event("connected").put("peerId", who.toString()),
                        () -> "connected " + who);
                case PeerChange.Disconnected(var who, var how) ->
                    output.event(
                        JsonFields.event("disconnected")
                            .put("peerId", who.toString())
                            .put("code", how.code().name())
                            .put("reason", how.sentence()),
                        () -> "disconnected " + who + ": " + how.sentence());
              }
            });
  }

  /** Prints each remote peer that subscribes to a topic we joined. */
  private static void printSubscribers(Topic topic, Output output) {
    var known = new HashSet<PeerId>();
    var unused =
        topic.onPeers(
            now -> {
              known.retainAll(now.peers());
              for (var peer : now.peers()) {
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
                () -> "missed " + count + " events of " + topic + "; read faster");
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

  /** One at a time: topics have threads of their own, and the last event ends the command. */
  private synchronized void print(TopicMessage message) {
    if (enough > 0 && printed == enough) {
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
    if (printed == enough || output.isBroken()) {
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
