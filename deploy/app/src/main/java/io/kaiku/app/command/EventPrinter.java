package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.topic.Topic;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * Subscribes to topics and prints their events. In JSON mode it also prints connections and remote
 * subscriptions.
 */
final class EventPrinter {
  private final Output output;
  private final Options options;
  private final boolean showsEvents;

  /** Completes when the limit is reached or stdout is closed. */
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private long printed;
  private volatile boolean missed;

  /**
   * What to print.
   *
   * @param subjects patterns, of which one must match; empty for all events
   * @param limit the number of events to print, or 0 for no limit
   * @param metadata whether text output includes the metadata, as JSON always does
   * @param group the queue group to join, or an empty string
   */
  record Options(
      List<String> topics, List<String> subjects, long limit, boolean metadata, String group) {}

  private EventPrinter(Output output, Options options, boolean showsEvents) {
    this.showsEvents = showsEvents;
    this.output = output;
    this.options = options;
  }

  /**
   * Prints events until the limit is reached or stdout is closed.
   *
   * @return the exit code, which indicates failure if any event was missed
   */
  static int print(CommandPeer live, TopicOptions topicOptions, Options options, Output output)
      throws ExecutionException, InterruptedException {
    return new EventPrinter(output, options, true).run(live, topicOptions);
  }

  /**
   * Subscribes as {@link #print} does, but prints nothing of the events, which a log would keep.
   */
  static int forward(
      CommandPeer live, TopicOptions topicOptions, List<String> topics, Output output)
      throws ExecutionException, InterruptedException {
    return new EventPrinter(output, new Options(topics, List.of(), 0, false, ""), false)
        .run(live, topicOptions);
  }

  private int run(CommandPeer live, TopicOptions topicOptions)
      throws ExecutionException, InterruptedException {
    if (output.isJson()) {
      printPeers(live.peer(), output);
    }
    for (var name : options.topics()) {
      var topic = topicOptions.topic(live, name);
      subscribe(topic);
      if (output.isJson()) {
        printSubscribers(topic.raw(), output);
      }
    }
    done.get();
    return missed ? ExitCode.FAILED : ExitCode.OK;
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

  private void subscribe(EventTopic<Bytes> topic) {
    var consumer = topic.consumer().onMissed(count -> printGap(topic.name(), count));
    if (!options.group().isEmpty()) {
      consumer = consumer.group(options.group());
    }
    for (var pattern : options.subjects()) {
      consumer = consumer.subject(pattern);
    }
    var unused =
        consumer
            .start(showsEvents ? this::print : message -> {})
            .ended()
            .whenComplete(
                (ended, failure) -> {
                  if (failure != null) {
                    done.completeExceptionally(failure);
                  }
                });
  }

  private synchronized void printGap(String topic, long count) {
    if (hasReachedLimit()) {
      return;
    }
    missed = true;
    output.notice(
        EventFormat.missed(topic, count),
        () ->
            "missed "
                + count
                + " events of "
                + topic
                + " because they could not be recovered, or the output was read too slowly");
  }

  /**
   * Prints one event. It is synchronized because each topic has its own thread, and no event may
   * follow the last one.
   */
  private synchronized void print(Message<Bytes> message) {
    if (hasReachedLimit()) {
      return;
    }
    printed++;
    EventFormat.print(message, options.metadata(), output);
    if (hasReachedLimit() || output.isBroken()) {
      done.complete(null);
    }
  }

  private boolean hasReachedLimit() {
    return options.limit() > 0 && printed == options.limit();
  }
}
