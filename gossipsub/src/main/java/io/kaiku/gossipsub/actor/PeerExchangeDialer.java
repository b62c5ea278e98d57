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
 * Connects to peers that others name when they prune us (gossipsub v1.1, "Peer Exchange"): only to
 * those with a signed record, and within an {@link PeerExchangeBudget}. Thread-safe.
 */
final class PeerExchangeDialer {

  private final ProtocolContext context;
  private final Executor cpu;
  private final PeerExchangeBudget budget;

  PeerExchangeDialer(ProtocolContext context, Executor cpu) {
    this.context = context;
    this.cpu = cpu;
    this.budget = new PeerExchangeBudget(context.tools().clock().nowMs());
  }

  void dial(PeerId from, List<PeerInfo> peers) {
    for (PeerInfo info : peers) {
      if (isStranger(info) && counted(budget.tryVerify(context.tools().clock().nowMs()))) {
        cpu.execute(() -> verify(from, info));
      }
    }
  }

  private boolean isStranger(PeerInfo info) {
    try {
      PeerId peer = PeerId.fromBytes(info.peerId());
      return !peer.equals(context.localPeer()) && context.swarm().peer(peer).isEmpty();
    } catch (MalformedException nobody) {
      return false;
    }
  }

  private boolean counted(boolean may) {
    if (!may) {
      context.tools().counters().count("exchange.too_many");
    }
    return may;
  }

  private void verify(PeerId from, PeerInfo info) {
    try {
      SignedRecord record = SignedRecord.open(info.signedRecord());
      if (!record.peer().bytes().equals(info.peerId())) {
        throw new MalformedException("the record is not that of the peer that is named");
      }
      if (counted(budget.tryDial(record.record().addresses(), context.tools().clock().nowMs()))) {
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
