package io.kaiku.uplink.actor;

import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.Rebroadcaster;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.text.Printable;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.traffic.ServiceClass;
import io.kaiku.shaping.AdmissionResult;
import io.kaiku.shaping.InboundRequest;
import io.kaiku.shaping.Lease;
import io.kaiku.shaping.TrafficControl;
import io.kaiku.uplink.core.UplinkResponse;
import io.kaiku.uplink.core.UplinkServer;
import io.kaiku.uplink.core.UplinkServer.Command;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link UplinkServer}. A restart of the actor resets all uplinks, and their devices send
 * the unconfirmed messages again.
 */
public final class UplinkServerModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(UplinkServerModule.class);

  /** The open uplink of a device, and one that it has replaced, until its publishes have ended. */
  private static final int MAX_UPLINKS_PER_PEER = 2;

  /** How long a device has to read the last response. */
  private static final long LINGER_MS = 10_000;

  private static final Executor VALIDATION_THREADS =
      task -> Thread.ofVirtual().name("kaiku-uplink").start(task);

  private final UplinkSettings settings;
  private final GossipsubModule gossipsub;
  private final TrafficControl traffic;
  private final Destinations destinations;
  private final LogThrottle declinedLog = new LogThrottle();

  /** Creates the module. */
  public UplinkServerModule(
      UplinkSettings settings,
      GossipsubModule gossipsub,
      TrafficControl traffic,
      Destinations destinations) {
    this.settings = settings;
    this.gossipsub = gossipsub;
    this.traffic = traffic;
    this.destinations = destinations;
  }

  @Override
  public String name() {
    return "uplink_relay";
  }

  @Override
  public List<String> protocols() {
    return List.of(UplinkResponse.PROTOCOL);
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    destinations.storeIn(context.tools().notes());
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  /** The resources of one uplink. */
  private static final class Session {
    final PeerId device;
    final UplinkStream stream;
    final Rebroadcaster rebroadcaster;
    final KeyOrder keys = new KeyOrder();
    final CompletableFuture<Void> released = new CompletableFuture<>();
    volatile @Nullable Lease lease;

    Session(PeerId device, UplinkStream stream, Rebroadcaster rebroadcaster) {
      this.device = device;
      this.stream = stream;
      this.rebroadcaster = rebroadcaster;
    }

    Lease lease() {
      return Objects.requireNonNull(lease);
    }
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, Void, UplinkServer.Timer, UplinkServer.Event> {
    private final PeerQuota quota =
        new PeerQuota(new PeerQuota.Bounds(MAX_UPLINKS_PER_PEER, settings.maxUplinks()));
    private final Map<Long, Session> sessions = new ConcurrentHashMap<>();
    private final AtomicLong ids = new AtomicLong();
    private volatile boolean stopped;

    ActorAdapter(Incarnation<Command, Void> incarnation) {
      super(incarnation);
      onStart(
          () -> {
            onStop(context.swarm().handle(List.of(UplinkResponse.PROTOCOL), this::accept));
            onStop(this::abortAll);
          });
    }

    @Override
    public UplinkServer machine() {
      return new UplinkServer(settings.maxMessageBytes());
    }

    @Override
    public void emitted(UplinkServer.Event event) {
      Session session = sessions.get(event.uplink());
      if (session == null) {
        return;
      }
      switch (event) {
        case UplinkServer.Pace(long id, int bytes) ->
            session.lease().send(bytes, () -> submit(new UplinkServer.Paced(id)));
        case UplinkServer.Publish(long id, long number, Bytes message) ->
            publish(session, id, number, message);
        case UplinkServer.Respond(long id, var response, int messageBytes) ->
            respond(session.stream, response, messageBytes);
        case UplinkServer.Released(long id) -> {
          sessions.remove(id);
          session.released.complete(null);
          session.stream.finish();
        }
      }
    }

    /** Runs on the connection's event loop. */
    private void accept(Substream substream) {
      PeerId device = substream.connection().remotePeer();
      if (!quota.enter(device)) {
        context.tools().counters().count("uplink.refused");
        context
            .tools()
            .log()
            .warn(
                "uplink.refused",
                device,
                () ->
                    "refused an uplink, because its peer has two or"
                        + " kaiku.uplink.serve.max-uplinks is reached");
        substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
        return;
      }
      long id = ids.incrementAndGet();
      var stream =
          new UplinkStream(
              substream,
              settings.maxMessageBytes(),
              frame -> submit(new UplinkServer.Received(id, frame)),
              reason -> substream.reset(ErrorCode.NO_ERROR));
      var session =
          new Session(device, stream, new Rebroadcaster(gossipsub.pubSub(context), device));
      sessions.put(id, session);
      if (stopped) {
        abortAll();
        return;
      }
      submit(new UplinkServer.Opened(id));
      resetOlderUplinks(device, id);
      var unusedEnd = substream.closed().thenRun(() -> submit(new UplinkServer.Ended(id)));
      var unusedRelease =
          session.released.thenRun(
              () -> {
                quota.leave(device);
                Registration linger = context.tools().alarms().in(LINGER_MS, stream::reset);
                var unused = substream.closed().thenRun(linger::close);
              });
      var unusedAdmission =
          traffic
              .admit(InboundRequest.of(ServiceClass.REBROADCAST, substream), context.tools())
              .thenAccept(result -> onAdmission(id, session, device, result));
    }

    /** A device that has changed its address would otherwise be locked out by its dead uplinks. */
    private void resetOlderUplinks(PeerId device, long newest) {
      sessions.forEach(
          (id, session) -> {
            if (id < newest && session.device.equals(device)) {
              session.stream.reset();
            }
          });
    }

    private void onAdmission(long id, Session session, PeerId device, AdmissionResult result) {
      switch (result) {
        case AdmissionResult.Refused(boolean denied, String reason) ->
            submit(new UplinkServer.Decided(id, new UplinkResponse.Close(denied, reason)));
        case AdmissionResult.Admitted(Lease lease) -> {
          session.lease = lease;
          var unusedRelease =
              session
                  .released
                  .thenRun(lease::close)
                  .thenRun(context.swarm().protect(device)::close);
          submit(new UplinkServer.Decided(id, null));
          var unusedExpiry =
              lease.expired().thenAccept(reason -> submit(new UplinkServer.Terminate(id, reason)));
          session.stream.startReading();
        }
      }
    }

    /**
     * Returns the credit of a message only when its result is written, so a device that does not
     * read cannot send either.
     */
    private void respond(UplinkStream stream, UplinkResponse response, int messageBytes) {
      if (response instanceof UplinkResponse.Result result) {
        context
            .tools()
            .counters()
            .count("uplink." + result.status().name().toLowerCase(Locale.ROOT));
        stream.write(response.encode(), () -> stream.release(messageBytes));
      } else {
        stream.write(response.encode(), () -> {});
      }
      stream.flush();
    }

    private void publish(Session session, long id, long number, Bytes frame) {
      var publication =
          new Publication(
              new Publication.Context(
                  id,
                  session.device,
                  gossipsub.pubSub(context),
                  session.rebroadcaster,
                  destinations,
                  session.lease(),
                  session.keys,
                  this::submit,
                  (topic, reason) -> logRefusal(session.device, topic, reason)),
              number,
              frame);
      var unused =
          CompletableFuture.supplyAsync(publication::start, VALIDATION_THREADS)
              .whenComplete((published, failure) -> submit(new UplinkServer.Queued(id)))
              .thenCompose(published -> published)
              .exceptionally(publication::onFailed)
              .thenAccept(this::submit);
    }

    private void logRefusal(PeerId device, String topic, String reason) {
      long count = declinedLog.record(1, context.tools().clock().nowMs());
      if (count > 0) {
        LOG.warn(
            "{} events of devices were not confirmed, the latest from {} on topic {}: {}",
            count,
            device,
            Printable.replaceControls(topic, '?'),
            reason);
      }
    }

    private void abortAll() {
      stopped = true;
      for (Session session : sessions.values()) {
        session.stream.reset();
        session.released.complete(null);
      }
    }
  }
}
