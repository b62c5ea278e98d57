package io.kaiku.uplink.actor;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.Rebroadcaster;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.shaping.Lease;
import io.kaiku.uplink.actor.Destinations.Route;
import io.kaiku.uplink.actor.Destinations.Way;
import io.kaiku.uplink.core.UplinkFrame;
import io.kaiku.uplink.core.UplinkResponse.Status;
import io.kaiku.uplink.core.UplinkServer;
import io.kaiku.uplink.core.UplinkServer.Command;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Takes one message of a device to the consumers of its topic, and turns its copies and its result
 * into commands.
 */
final class Publication implements Rebroadcaster.CopyObserver {
  /** The limit of a durable topic. */
  private static final int MAX_EVENT_BYTES = 1 << 20;

  private final Context context;
  private final long number;
  private final Bytes encoded;
  private volatile String topic = "";

  // The following fields are used only in the router's actor.
  private boolean anyCopy;
  private boolean anyAcknowledged;

  /**
   * What the messages of one uplink share.
   *
   * @param onRefused receives the topic and the reason of a valid message that is not confirmed
   */
  record Context(
      long uplink,
      PeerId device,
      PubSub pubSub,
      Rebroadcaster rebroadcaster,
      Destinations destinations,
      Lease lease,
      KeyOrder keys,
      Consumer<Command> server,
      BiConsumer<String, String> onRefused) {}

  Publication(Context context, long number, Bytes encoded) {
    this.context = context;
    this.number = number;
    this.encoded = encoded;
  }

  /**
   * Blocks until the message is queued, and returns the stage of its {@link
   * UplinkServer.Completed}.
   */
  CompletionStage<Command> start() {
    context.keys.onStarted(number);
    try {
      UplinkFrame frame = UplinkFrame.decode(encoded);
      GossipMessage message = context.rebroadcaster.check(frame.message());
      topic = message.topic();
      Bytes attributes = DeviceEvents.attributesOf(message);
      String key = frame.outbox() == 0 ? "" : EventAttributes.decode(attributes).key();
      if (!key.isEmpty() && !context.keys.awaitTurn(topic, key, number)) {
        return CompletableFuture.completedFuture(
            completed(Status.DECLINED, "an earlier event of its key is not confirmed"));
      }
      context.destinations.lookUp(topic).toCompletableFuture().join();
      Route route = context.destinations.routeOf(topic, !attributes.isEmpty());
      return switch (route) {
        case Destinations.Declined(String reason) ->
            CompletableFuture.completedFuture(refuse(Status.DECLINED, reason));
        case Way.PLAIN ->
            context.rebroadcaster.publish(message, this).thenCompose(this::onPublished);
        case Way.CARRIED ->
            context
                .rebroadcaster
                .publishCarried(topic, carry(frame, message))
                .thenCompose(this::onCarried);
        case Way.STORED ->
            context.destinations.store(topic, carry(frame, message)).thenApply(this::onStored);
      };
    } catch (MalformedException e) {
      return CompletableFuture.completedFuture(
          completed(Status.REJECTED, String.valueOf(e.getMessage())));
    } catch (PublishException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private Batch.Entry carry(UplinkFrame frame, GossipMessage message) throws MalformedException {
    String service = context.pubSub.authorizer().serviceOf(context.device);
    Batch.Entry event =
        DeviceEvents.carry(message, context.device, frame.id(), frame.outbox(), service);
    int maxBytes = Math.min(MAX_EVENT_BYTES, context.pubSub.publishConfig(topic).maxDataBytes());
    if (event.size() > maxBytes) {
      throw new MalformedException(
          "it has "
              + event.size()
              + " bytes with its key and the uplink server's headers, but the topic allows "
              + maxBytes);
    }
    return event;
  }

  /** Counts a copy of a plain message, and reports the first of each kind. */
  @Override
  public void onCopy(boolean acknowledged) {
    context.lease.count(encoded.size(), 1);
    if (anyCopy) {
      context.lease.charge(encoded.size()); // pacing has paid for the first copy
    }
    if (!anyCopy || (acknowledged && !anyAcknowledged)) {
      var unused =
          isStill(Way.PLAIN)
              .thenAccept(
                  isPlain -> {
                    if (isPlain) {
                      context.server.accept(
                          new UplinkServer.Copied(context.uplink, number, acknowledged));
                    }
                  });
    }
    anyCopy = true;
    anyAcknowledged |= acknowledged;
  }

  /** A server can learn of a subscriber before it learns of a keeper or a queue group. */
  private CompletionStage<Boolean> isStill(Way way) {
    return context
        .destinations
        .lookUp(topic)
        .thenApply(done -> context.destinations.routeOf(topic, way == Way.CARRIED) == way);
  }

  private CompletionStage<Command> completeIfStill(Way way, @Nullable Status status) {
    return isStill(way)
        .thenApply(
            isSame ->
                isSame
                    ? completed(status, "")
                    : refuse(
                        Status.UNCONFIRMED,
                        "the uplink server has only just learnt of a keeper or a queue group of the"
                            + " topic; send it again"));
  }

  private CompletionStage<Command> onPublished(PublishResult result) {
    if (result.acknowledged().isEmpty() && result.sent().isEmpty()) {
      return CompletableFuture.completedFuture(completed(Status.NO_SUBSCRIBERS, ""));
    }
    return completeIfStill(Way.PLAIN, result.acknowledged().isEmpty() ? null : Status.CONFIRMED);
  }

  /** Other implementations get a plain copy, which they do not acknowledge. */
  private CompletionStage<Command> onCarried(PublishResult result) {
    int copies = result.acknowledged().size() + result.sent().size();
    if (copies == 0) {
      return CompletableFuture.completedFuture(completed(Status.NO_SUBSCRIBERS, ""));
    }
    context.lease.count((long) copies * encoded.size(), copies);
    context.lease.charge((copies - 1L) * encoded.size());
    return result.acknowledged().isEmpty() && !result.isCopied()
        ? CompletableFuture.completedFuture(
            completed(Status.UNCONFIRMED, "no subscriber has acknowledged it"))
        : completeIfStill(Way.CARRIED, Status.CONFIRMED);
  }

  private Command onStored(Destinations.@Nullable NotStored failure) {
    if (failure != null) {
      return refuse(failure.mayBeStored() ? Status.UNCONFIRMED : Status.DECLINED, failure.reason());
    }
    context.lease.count(encoded.size(), 1);
    return completed(Status.CONFIRMED, "");
  }

  Command onFailed(Throwable failure) {
    return switch (SwarmException.causeOf(failure)) {
      case PublishException.Rejected rejected -> completed(Status.REJECTED, rejected.reason());
      // The device sends the message again when the connection has closed.
      case PublishException.Stopping stopping -> completed(null, "");
      case Throwable cause -> completed(Status.UNCONFIRMED, Causes.describe(cause));
    };
  }

  private Command refuse(Status status, String reason) {
    context.onRefused.accept(topic, reason);
    return completed(status, reason);
  }

  private Command completed(@Nullable Status status, String reason) {
    context.keys.onEnded(number, status == Status.CONFIRMED || status == Status.REJECTED);
    return new UplinkServer.Completed(context.uplink, number, status, reason);
  }
}
