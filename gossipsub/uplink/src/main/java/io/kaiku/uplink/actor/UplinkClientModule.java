package io.kaiku.uplink.actor;

import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.Outlet;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.uplink.core.UplinkClient;
import io.kaiku.uplink.core.UplinkClient.Command;
import io.kaiku.uplink.core.UplinkFrame;
import io.kaiku.uplink.core.UplinkResponse;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;

/**
 * Runs an {@link UplinkClient} in place of the gossipsub router. Publishes wait in the {@link
 * Outlet}, so they survive a restart of the actor.
 */
public final class UplinkClientModule implements ProtocolModule<Command> {
  private final UplinkSettings settings;
  private final List<List<Multiaddr>> addresses;
  private final GossipsubModule gossipsub;

  /**
   * Creates the module.
   *
   * @param addresses the alternative addresses of each server in the settings
   * @param gossipsub a module without a router
   */
  public UplinkClientModule(
      UplinkSettings settings, List<List<Multiaddr>> addresses, GossipsubModule gossipsub) {
    this.settings = settings;
    this.addresses = List.copyOf(addresses);
    this.gossipsub = gossipsub;
  }

  @Override
  public String name() {
    return "uplink_client";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  /** The connection and the substream to one server. */
  private static final class Link {
    /** Identifies the latest attempt to open, so that the inputs of earlier ones are dropped. */
    int attempt;

    /**
     * Reused while it is open, because each dial of an address without a PeerId makes a new
     * connection.
     */
    @Nullable Connection connection;

    @Nullable UplinkStream stream;
    Registration protection = () -> {};

    /** The server's ID, while it serves the uplink. */
    @Nullable PeerId accepted;

    /** Whether a failure has been logged since the server last accepted the uplink. */
    boolean logged;

    void close() {
      attempt++;
      accepted = null;
      protection.close();
      if (stream != null) {
        stream.reset();
        stream = null;
      }
    }
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, Void, UplinkClient.Timer, UplinkClient.Event> {
    private final Outlet outlet = gossipsub.pubSub(context).outlet().orElseThrow();
    private final List<Link> links = addresses.stream().map(server -> new Link()).toList();
    private final UplinkClient machine =
        new UplinkClient(
            settings.servers(),
            settings.client(),
            new SplittableRandom(context.tools().random().nextLong()));

    ActorAdapter(Incarnation<Command, Void> incarnation) {
      super(incarnation);
      onStart(
          () -> {
            updateServers();
            command(new UplinkClient.Start());
            publish(outlet.attach(() -> execute(() -> publish(outlet.poll()))));
          });
      onStop(() -> links.forEach(Link::close));
    }

    @Override
    public UplinkClient machine() {
      return machine;
    }

    @Override
    public Carrier<Void> carrier() {
      return new Carrier<>() {
        @Override
        public void handOver() {
          links.stream()
              .flatMap(link -> Stream.ofNullable(link.stream))
              .forEach(UplinkStream::flush);
        }
      };
    }

    @Override
    public void emitted(UplinkClient.Event event) {
      switch (event) {
        case UplinkClient.Open(int server) -> dial(server);
        case UplinkClient.Send(int server, long token, UplinkFrame frame) -> {
          Bytes message = frame.encode();
          context.tools().counters().count("uplink.sent_bytes", message.size());
          Objects.requireNonNull(links.get(server).stream).write(message, () -> {});
        }
        case UplinkClient.Accepted(int server) -> onAccepted(links.get(server));
        case UplinkClient.Closed(int server, String reason) -> onClosed(server, reason);
        case UplinkClient.FailedOver(int from, int to) -> {
          context.tools().counters().count("uplink.failed_over");
          context
              .tools()
              .log()
              .note(
                  "uplink.failed_over",
                  peerOf(to),
                  () ->
                      "the uplink has moved to this uplink server from "
                          + settings.servers().get(from));
        }
        case UplinkClient.Finished finished -> onFinished(finished);
      }
    }

    private void publish(List<Outlet.Outgoing> messages) {
      for (Outlet.Outgoing next : messages) {
        command(
            new UplinkClient.Publish(
                next.token(),
                new UplinkFrame(next.message(), next.hasAttributes(), Bytes.EMPTY, 0)));
      }
    }

    private void dial(int server) {
      Link link = links.get(server);
      Connection existing = link.connection;
      CompletionStage<Connection> connected =
          existing == null || existing.isClosed()
              ? context.swarm().dial(addresses.get(server))
              : CompletableFuture.completedFuture(existing);
      int attempt = link.attempt;
      var unused =
          connected.whenComplete(
              (connection, failure) ->
                  during(
                      link,
                      attempt,
                      () -> {
                        if (failure == null) {
                          open(server, connection);
                        } else {
                          onFailure(server, failure);
                        }
                      }));
    }

    private void open(int server, Connection connection) {
      Link link = links.get(server);
      int attempt = link.attempt;
      link.connection = connection;
      var unused =
          context
              .swarm()
              .openConnected(connection.remotePeer(), List.of(UplinkResponse.PROTOCOL))
              .whenComplete(
                  (substream, failure) ->
                      execute(
                          () -> {
                            if (link.attempt == attempt && failure == null) {
                              onOpened(server, substream);
                            } else if (link.attempt == attempt) {
                              onFailure(server, failure);
                            } else if (failure == null) {
                              substream.reset(ErrorCode.NO_ERROR);
                            }
                          }));
    }

    private void onOpened(int server, Substream substream) {
      Link link = links.get(server);
      int attempt = link.attempt;
      link.stream =
          new UplinkStream(
              substream,
              UplinkResponse.MAX_BYTES,
              frame -> during(link, attempt, () -> onFrame(server, frame)),
              reason ->
                  during(
                      link, attempt, () -> command(new UplinkClient.Ended(server, false, reason))));
      link.stream.startReading();
    }

    private void onFrame(int server, Bytes frame) {
      Objects.requireNonNull(links.get(server).stream).release(frame.size());
      try {
        UplinkResponse response = UplinkResponse.decode(frame);
        if (response != null) {
          command(new UplinkClient.Responded(server, response));
        }
      } catch (MalformedException e) {
        command(new UplinkClient.Ended(server, false, "it sent a malformed response"));
      }
    }

    private void onFailure(int server, Throwable failure) {
      Throwable cause = SwarmException.causeOf(failure);
      command(
          cause instanceof TransportException.NegotiationFailed failed
                  && failed.code().equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)
              ? new UplinkClient.Ended(
                  server,
                  true,
                  "it does not serve uplinks; set kaiku.uplink.serve.enabled there, or start it"
                      + " with --uplink-service")
              : new UplinkClient.Ended(server, false, Causes.describe(cause)));
    }

    /** Runs a task in the actor, unless an attempt is over by then. */
    private void during(Link link, int attempt, Runnable task) {
      execute(
          () -> {
            if (link.attempt == attempt) {
              task.run();
            }
          });
    }

    private void onAccepted(Link link) {
      link.accepted = Objects.requireNonNull(link.connection).remotePeer();
      link.protection = context.swarm().protect(link.accepted);
      link.logged = false;
      updateServers();
    }

    private void onClosed(int server, String reason) {
      Link link = links.get(server);
      link.close();
      updateServers();
      context.tools().counters().count("uplink.closed");
      if (!link.logged && !outlet.isDraining()) {
        link.logged = true;
        context
            .tools()
            .log()
            .warn(
                "uplink.closed",
                addresses.get(server).getFirst(),
                () -> "no uplink to " + settings.servers().get(server) + ", retrying: " + reason);
      }
    }

    private void onFinished(UplinkClient.Finished result) {
      context.tools().counters().count("uplink." + result.status().name().toLowerCase(Locale.ROOT));
      switch (result.status()) {
        case CONFIRMED -> outlet.complete(result.token(), List.of(peerOf(result.server())));
        case NO_SUBSCRIBERS -> outlet.complete(result.token(), List.of());
        case REJECTED, DECLINED -> outlet.reject(result.token(), result.reason());
        case UNCONFIRMED -> outlet.giveUp(result.token(), result.reason());
      }
    }

    private PeerId peerOf(int server) {
      return Objects.requireNonNull(links.get(server).connection).remotePeer();
    }

    private void updateServers() {
      outlet.setServers(
          links.stream().flatMap(link -> Stream.ofNullable(link.accepted)).toList(),
          machine.status());
    }
  }
}
