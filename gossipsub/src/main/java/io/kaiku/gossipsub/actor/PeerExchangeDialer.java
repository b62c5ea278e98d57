package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.PeerExchangeBudget;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.RecordSource;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Dials the peers offered in a PRUNE (gossipsub v1.1, "Peer Exchange"), if they have a valid signed
 * record and the {@link PeerExchangeBudget} allows it. Thread-safe.
 */
final class PeerExchangeDialer {

  private final ProtocolContext context;
  private final Executor verifier;
  private final PeerExchangeBudget budget;

  PeerExchangeDialer(ProtocolContext context, Executor verifier) {
    this.context = context;
    this.verifier = verifier;
    this.budget = new PeerExchangeBudget(context.tools().clock().nowMs());
  }

  void dial(PeerId from, List<PeerInfo> peers) {
    for (PeerInfo info : peers) {
      if (isUnconnected(info) && countIfDenied(budget.tryVerify(context.tools().clock().nowMs()))) {
        verifier.execute(() -> verify(from, info));
      }
    }
  }

  private boolean isUnconnected(PeerInfo info) {
    try {
      PeerId peer = PeerId.fromBytes(info.peerId());
      return !peer.equals(context.localPeer()) && context.swarm().peer(peer).isEmpty();
    } catch (MalformedException e) {
      return false;
    }
  }

  private boolean countIfDenied(boolean allowed) {
    if (!allowed) {
      context.tools().counters().count("exchange.too_many");
    }
    return allowed;
  }

  private void verify(PeerId from, PeerInfo info) {
    try {
      SignedRecord record = SignedRecord.open(info.signedRecord());
      if (!record.peer().bytes().equals(info.peerId())) {
        throw new MalformedException("the signed record in a PRUNE belongs to a different peer");
      }
      if (countIfDenied(
          budget.tryDial(record.record().addresses(), context.tools().clock().nowMs()))) {
        connect(from, record);
      }
    } catch (MalformedException malformed) {
      context.tools().counters().count("exchange.malformed");
      context.tools().log().note("gossipsub.exchange", from, malformed::getMessage);
    }
  }

  private void connect(PeerId from, SignedRecord record) {
    PeerId peer = record.peer();

    var unused =
        context
            .peerstore()
            .ask(
                (peerstore, nowMs) ->
                    peerstore.accept(record, new RecordSource.Requested(from), nowMs))
            .thenCompose(outcome -> context.swarm().dial(peer));
  }
}
