package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.nat.autonat.core.AutonatClient;
import io.kaiku.nat.autonat.core.AutonatClient.ReachabilityChanged;
import io.kaiku.nat.autonat.core.AutonatClient.SetAddresses;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.StateMachineAdapter;
import java.util.List;
import java.util.SplittableRandom;
import org.apache.pekko.actor.typed.Behavior;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link AutonatClient} and passes its results to the local peer, which does not advertise
 * unreachable addresses. One instance serves one peer.
 */
public final class AutonatClientModule implements ProtocolModule<SetAddresses> {
  private static final Logger LOG = LoggerFactory.getLogger(AutonatClientModule.class);

  private final AutonatSettings settings;

  /** Creates the module. */
  public AutonatClientModule(AutonatSettings settings) {
    this.settings = settings;
  }

  @Override
  public String name() {
    return "reachability";
  }

  @Override
  public String actorPath() {
    return "autonat/client";
  }

  /**
   * Returns no protocol id, because {@link AutonatClientStreamHandler} registers the dial-back
   * protocol itself while the actor runs.
   */
  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<SetAddresses> behavior(ProtocolContext context) {
    return Incarnation.behavior(SetAddresses.class, context, ActorAdapter::new);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<
          SetAddresses, AutonatMessage, AutonatClient.Tick, ReachabilityChanged> {
    ActorAdapter(Incarnation<SetAddresses, AutonatMessage> incarnation) {
      super(incarnation);
      onSelfChanged(() -> command(new SetAddresses(context.self().candidates())));
    }

    @Override
    public AutonatClient machine() {
      return new AutonatClient(
          settings.allowPrivate(), new SplittableRandom(context.tools().random().nextLong()));
    }

    @Override
    public Carrier<AutonatMessage> carrier() {
      return new AutonatClientStreamHandler(host(), settings.requests());
    }

    @Override
    public List<String> protocols() {
      return AutonatMessage.REQUEST_PROTOCOLS;
    }

    @Override
    public boolean isForDirect() {
      return true;
    }

    @Override
    public void emitted(ReachabilityChanged event) {
      boolean reachable = event.results().getOrDefault(event.address(), false);
      String decision = (reachable ? "advertise " : "do not advertise ") + event.address();
      long nowMs = context.tools().clock().nowMs();
      context
          .swarm()
          .beliefs()
          .decided(context.localPeer(), new Beliefs.Decision(nowMs, decision, event.odds()));
      LOG.info(
          "peer {} is {} at {}: {}",
          context.localPeer(),
          reachable ? "reachable" : "not reachable",
          event.address(),
          event.odds());
      context.self().verdicts(event.results());
    }
  }
}
