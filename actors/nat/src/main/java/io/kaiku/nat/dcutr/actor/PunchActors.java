package io.kaiku.nat.dcutr.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.nat.dcutr.core.HolePuncher;
import io.kaiku.nat.dcutr.core.SimultaneousConnect;
import io.kaiku.nat.dcutr.core.SimultaneousConnect.Command;
import io.kaiku.node.protocol.Children;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.reach.nat.StunMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Runs each {@link SimultaneousConnect} in a child actor, performs its dials and packets, and
 * routes inbound connectivity checks to it. Except for {@link #onPacket}, use it only in the parent
 * actor.
 */
final class PunchActors {
  /** The number of inbound packets that may reach the mailbox of one child. */
  private static final int MAX_PACKETS = 32;

  private record RunningPunch(PeerId peer, ActorRef<Command> actor, AtomicInteger packets) {}

  private final ProtocolContext context;
  private final Children children;
  private final Map<Bytes, RunningPunch> byLocalToken = new ConcurrentHashMap<>();

  PunchActors(ProtocolContext context, Children children) {
    this.context = context;
    this.children = children;
  }

  /** Starts a child, which opens the local NAT at once. */
  void begin(HolePuncher.BeginPunch punch) {
    PeerId peer = punch.plan().peer();
    List<PendingDial> dials = new ArrayList<>();
    children
        .task(
            childName(peer),
            () ->
                MachineActor.child(
                    Command.class,
                    context,
                    () -> new SimultaneousConnect(punch.plan()),
                    event -> perform(event, punch.remoteToken(), dials)),
            cause -> dials.forEach(PendingDial::cancel))
        .ifPresent(
            child -> {
              byLocalToken.put(
                  punch.localToken(), new RunningPunch(peer, child, new AtomicInteger()));
              child.tell(new SimultaneousConnect.OpenNat());
            });
  }

  /** Sends a command to the child of a peer. After a stop, a new child can begin at once. */
  void control(PeerId peer, Command command) {
    if (command instanceof SimultaneousConnect.Stop) {
      byLocalToken.values().removeIf(child -> child.peer.equals(peer));
      children.retire(childName(peer), command);
    } else {
      byLocalToken.values().stream()
          .filter(child -> child.peer.equals(peer))
          .forEach(child -> child.actor.tell(command));
    }
  }

  /** Routes a STUN packet by its transaction id. Called on the socket's event loop. */
  void onPacket(Multiaddr from, Bytes packet) {
    StunMessage.read(packet)
        .ifPresent(
            message -> {
              RunningPunch child = byLocalToken.get(message.id());
              if (child != null && child.packets.incrementAndGet() <= MAX_PACKETS) {
                boolean isRequest = message instanceof StunMessage.Request;
                child.actor.tell(new SimultaneousConnect.CheckReceived(from, isRequest));
              }
            });
  }

  /** Performs an event in the child actor, and returns whether the child keeps running. */
  private boolean perform(SimultaneousConnect.Event event, Bytes token, List<PendingDial> dials) {
    Swarm swarm = context.swarm();
    switch (event) {
      case SimultaneousConnect.StartDial(Dial dial) -> dials.add(swarm.dial(dial));
      case SimultaneousConnect.SendCheck check -> {
        StunMessage message =
            check.isRequest()
                ? new StunMessage.Request(token)
                : new StunMessage.Response(token, check.to(), Optional.empty());
        swarm
            .stunPorts()
            .filter(ports -> swarm.mayDial(check.to(), check.peer()))
            .ifPresent(
                ports -> ports.send(check.fromPort(), check.to(), message.encoded(), check.ttl()));
      }
      case SimultaneousConnect.Finished() -> dials.forEach(PendingDial::cancel);
    }
    return !(event instanceof SimultaneousConnect.Finished);
  }

  private static String childName(PeerId peer) {
    return "punch-" + peer;
  }
}
