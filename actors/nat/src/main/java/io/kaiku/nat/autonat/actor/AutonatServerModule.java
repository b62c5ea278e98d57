package io.kaiku.nat.autonat.actor;

import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatServer;
import io.kaiku.nat.autonat.core.AutonatServer.DialResult;
import io.kaiku.nat.autonat.core.AutonatServer.StartDial;
import io.kaiku.nat.udp.UdpClient;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import java.net.InetAddress;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.Behavior;

/** Runs an {@link AutonatServer}. One instance serves one peer. */
public final class AutonatServerModule implements ProtocolModule<DialResult> {
  private final AutonatSettings settings;
  private final Predicate<InetAddress> hasRoute;

  /** Creates the module. */
  public AutonatServerModule(AutonatSettings settings) {
    this(settings, UdpClient::hasRouteTo);
  }

  /** Creates a module that learns from {@code hasRoute} whether it has a route to a host. */
  AutonatServerModule(AutonatSettings settings, Predicate<InetAddress> hasRoute) {
    this.settings = settings;
    this.hasRoute = hasRoute;
  }

  @Override
  public String name() {
    return "autonat";
  }

  @Override
  public String actorPath() {
    return "autonat/server";
  }

  @Override
  public List<String> protocols() {
    return AutonatMessage.REQUEST_PROTOCOLS;
  }

  @Override
  public Behavior<DialResult> behavior(ProtocolContext context) {
    return Incarnation.behavior(DialResult.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<DialResult, AutonatMessage, Void, StartDial> {
    private final DialBackDialer dialer =
        new DialBackDialer(context, settings.requests().deadlineMs(), hasRoute);

    ActorAdapter(Incarnation<DialResult, AutonatMessage> incarnation) {
      super(incarnation);
      onStop(dialer::close);
    }

    @Override
    public AutonatServer machine() {
      var random = new SplittableRandom(context.tools().random().nextLong());
      return new AutonatServer(
          settings.rateLimits(), settings.allowPrivate(), random, context.tools().clock().nowMs());
    }

    @Override
    public Carrier<AutonatMessage> carrier() {
      return new AutonatServerStreamHandler(host(), settings.requests());
    }

    @Override
    public List<String> protocols() {
      return AutonatMessage.REQUEST_PROTOCOLS;
    }

    /**
     * Reports every connected peer to the {@link AutonatServer}, whichever protocols it supports,
     * because a client need not be a server itself.
     */
    @Override
    public boolean isForAll() {
      return true;
    }

    /**
     * Reports only directly connected peers, because the IP address of a relayed peer is unknown.
     */
    @Override
    public boolean isForDirect() {
      return true;
    }

    @Override
    public void emitted(StartDial dial) {
      var unused = dialer.dial(dial).thenAccept(outcome -> submit(new DialResult(dial, outcome)));
    }
  }
}
