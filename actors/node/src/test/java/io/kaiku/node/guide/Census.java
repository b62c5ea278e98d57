package io.kaiku.node.guide;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Counts the peers of a network: it requests the neighbours of each peer, and then of each new peer
 * in the responses.
 */
public final class Census implements Machine<Census.Count, Census.Exchange, Void, Census.Counted> {
  /** The command to start counting the peers of the network. */
  public record Count() {}

  /** The number of peers that were found in the network, including the local peer. */
  public record Counted(int peers) {}

  /** The messages between peers. */
  public sealed interface Exchange {
    /** The request for a peer's neighbours. */
    record Request() implements Exchange {}

    /** The response, with the peers to which the responder is connected. */
    record Response(List<PeerId> neighbours) implements Exchange {}
  }

  private final PeerId self;
  private final Set<PeerId> neighbours = new LinkedHashSet<>();
  private final Set<PeerId> found = new LinkedHashSet<>();
  private long sent;
  private long finished;

  /** Creates a state machine without neighbours. */
  public Census(PeerId self) {
    this.self = self;
  }

  /**
   * Creates a state machine with the given neighbours, for a child actor, which receives no PeerUp.
   */
  public static Census from(PeerId self, List<PeerId> neighbours) {
    Census census = new Census(self);
    census.neighbours.addAll(neighbours);
    return census;
  }

  @Override
  public void handle(
      In<Count, Exchange, Void> in, long nowMs, Outbox<Exchange, Void, Counted> out) {
    switch (in) {
      case In.PeerUp<Count, Exchange, Void>(var peer, var link) -> neighbours.add(peer);
      case In.PeerDown<Count, Exchange, Void>(var peer) -> neighbours.remove(peer);
      case In.Asked<Count, Exchange, Void>(var from, long exchange, var request) ->
          out.reply(exchange, new Exchange.Response(List.copyOf(neighbours)));
      case In.Do<Count, Exchange, Void>(var count) -> {
        found.clear();
        found.add(self);
        query(neighbours, out);
      }
      case In.Answered<Count, Exchange, Void>(long exchange, Exchange.Response(var more)) -> {
        finished++;
        query(more, out);
      }
      case In.Failed<Count, Exchange, Void>(long exchange, var reason) -> {
        finished++;
        query(List.of(), out);
      }
      default -> throw in.unexpected();
    }
  }

  private void query(Collection<PeerId> peers, Outbox<Exchange, Void, Counted> out) {
    for (PeerId peer : peers) {
      if (found.add(peer)) {
        out.ask(peer, ++sent, new Exchange.Request());
      }
    }
    if (finished == sent) {
      out.emit(new Counted(found.size()));
    }
  }
}
