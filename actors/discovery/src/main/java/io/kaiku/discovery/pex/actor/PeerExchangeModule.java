package io.kaiku.discovery.pex.actor;

import io.kaiku.discovery.pex.core.KnownPeer;
import io.kaiku.discovery.pex.core.PeerExchange;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.discovery.pex.core.PexEntry;
import io.kaiku.discovery.pex.core.PexMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.PeerLabels;
import io.kaiku.swarm.peers.RecordSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.NoSuchElementException;
import java.util.SplittableRandom;

/**
 * Peer exchange for a peer (docs/protocol.md): knowing one peer of a network is enough, and keeps
 * enough connections to others. Its actor is told nothing: it looks after itself. One instance
 * serves one peer.
 */
public final class PeerExchangeModule
    extends MachineModule<PeerExchange.Own, PexMessage, PeerExchange.Timer, PeerExchange.Event> {
  private final PeerExchangeSettings settings;
  private final PeerDirectory directory;
  private Bytes card = Bytes.EMPTY;
  private long cardSeq;

  /** A module with these settings. */
  public PeerExchangeModule(PeerExchangeSettings settings) {
    super("peers", PeerExchange.Own.class, List.of(PeerExchange.PROTOCOL));
    this.settings = settings;
    this.directory = new PeerDirectory(settings.exchange().maxKnown());
  }

  /** The peers of our network. */
  public PeerDirectory directory() {
    return directory;
  }

  /** Our own data centre, empty if it has no name. */
  public String dataCentre() {
    return settings.dataCentre();
  }

  @Override
  protected PeerExchange machine(ProtocolContext context) {
    var self = context.self();
    PeerMetadata own = issueCard(context, context.tools().clock().nowMs());
    var random = new SplittableRandom(context.tools().random().nextLong());
    if (directory.size() == 0) {
      recall(context);
    }
    return new PeerExchange(
        settings.exchange(),
        own,
        new PexEntry(self.signedRecord(), card),
        directory.known(),
        random);
  }

  /** Signs a card whose sequence number is at least {@code minSeq}, and above all earlier ones. */
  private PeerMetadata issueCard(ProtocolContext context, long minSeq) {
    var self = context.self();
    cardSeq = Math.max(cardSeq + 1, minSeq);
    PeerMetadata own = new PeerMetadata(self.id(), cardSeq, self.network(), settings.dataCentre());
    card = own.seal(self.identity());
    return own;
  }

  /** Takes over whom a former life of the peer has known. */
  private void recall(ProtocolContext context) {
    List<Bytes> broken = new ArrayList<>();
    context
        .tools()
        .notes()
        .forEach(
            (id, note) -> {
              try {
                known(KnownPeer.verified(PexMessage.decode(note).entries().getFirst()), context);
              } catch (MalformedException | NoSuchElementException e) {
                broken.add(id);
              }
            });
    broken.forEach(context.tools().notes()::remove);
  }

  @Override
  protected Carrier<PexMessage> carrier() {
    return new Requests<>(settings.requests(), List.of(new OnTheWire()));
  }

  /** Others would verify and pass on whatever differs, so it differs only when it says more. */
  @Override
  protected PeerExchange.Own whenSelfChanges(ProtocolContext context) {
    return new PeerExchange.Own(new PexEntry(context.self().signedRecord(), card));
  }

  @Override
  protected void happened(PeerExchange.Event event, Life<PeerExchange.Own, PexMessage> life) {
    ProtocolContext context = life.context();
    switch (event) {
      case PeerExchange.Event.Known(KnownPeer peer) -> {
        known(peer, context);
        PexMessage note = new PexMessage(List.of(peer.entry()));
        context.tools().notes().put(peer.record().peer().bytes(), note.encoded());
      }
      case PeerExchange.Event.Forgotten(PeerId peer) -> {
        directory.forgotten(peer);
        context.tools().notes().remove(peer.bytes());
      }
      case PeerExchange.Event.Outranked(long seq) -> {
        context.tools().counters().count("peers.renumbered");
        issueCard(context, seq + 1);
        context.self().renumberAbove(seq);
      }
      case PeerExchange.Event.Ignored(PeerId from, var cause, int entries) -> {
        String name = "peers.ignored." + cause.name().toLowerCase(Locale.ROOT);
        context.tools().counters().count(name, entries);
        context.tools().log().note(name, from, () -> entries + " entries were not believed");
      }
    }
  }

  private void known(KnownPeer peer, ProtocolContext context) {
    PeerId id = peer.record().peer();
    String dataCentre = PeerLabels.clean(peer.card().dataCentre());
    context
        .peerstore()
        .update(
            (peerstore, nowMs) -> {
              peerstore.accept(peer.signed(), new RecordSource.Requested(id), nowMs);
              peerstore.label(id, labels -> labels.withDataCentre(dataCentre), nowMs);
            });
    directory.known(peer);
  }

  /** One message each way is asked, and the end of the substream says that it was heard. */
  private static final class OnTheWire implements Requests.Protocol<PexMessage> {
    @Override
    public String id() {
      return PeerExchange.PROTOCOL;
    }

    @Override
    public Frames question() {
      return Frames.one(PexMessage.MAX_BYTES);
    }

    @Override
    public Frames answer(PexMessage question) {
      return Frames.NONE;
    }

    @Override
    public List<Bytes> encode(PexMessage exchange) {
      return exchange.equals(PexMessage.HEARD) ? List.of() : List.of(exchange.encoded());
    }

    @Override
    public PexMessage readQuestion(Connection way, List<Bytes> frames) throws MalformedException {
      if (frames.isEmpty()) {
        throw new MalformedException("the substream ended before the exchange");
      }
      return PexMessage.decode(frames.getFirst());
    }

    @Override
    public PexMessage readAnswer(Connection way, List<Bytes> frames) {
      return PexMessage.HEARD;
    }
  }
}
