package io.kaiku.discovery.pex.actor;

import io.kaiku.discovery.pex.core.KnownPeer;
import io.kaiku.discovery.pex.core.PeerExchange;
import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.discovery.pex.core.PexEntry;
import io.kaiku.discovery.pex.core.PexMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.swarm.peers.PeerLabels;
import io.kaiku.swarm.peers.Provenance;
import io.kaiku.swarm.peers.RecordSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentSkipListSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the {@link PeerExchange} state machine in a peer. One instance serves one peer. */
public final class PeerExchangeModule
    extends MachineModule<
        PeerExchange.SetSelf, PexMessage, PeerExchange.Timer, PeerExchange.Event> {
  private static final Logger LOG = LoggerFactory.getLogger("io.kaiku.sites");

  private final PeerExchangeSettings settings;
  private final PeerDirectory directory;
  private final Set<String> unreachable = new ConcurrentSkipListSet<>();

  /**
   * The signed envelope of the local {@link PeerMetadata}. It is signed again only when necessary,
   * because the whole network verifies and forwards each new version.
   */
  private Bytes signedMetadata = Bytes.EMPTY;

  private long metadataSeq;

  /** Creates the module. */
  public PeerExchangeModule(PeerExchangeSettings settings) {
    super("peers", PeerExchange.SetSelf.class, List.of(PeerExchange.PROTOCOL));
    this.settings = settings;
    this.directory = new PeerDirectory(settings.exchange().maxKnown());
  }

  /** Returns the known peers of the network. */
  public PeerDirectory directory() {
    return directory;
  }

  /** Returns the local data centre label, which may be empty. */
  public String dataCentre() {
    return settings.dataCentre();
  }

  /** Returns the data centres whose running peers this peer cannot dial, sorted by label. */
  public List<String> unreachableDataCentres() {
    return List.copyOf(unreachable);
  }

  /** Returns whether the peer runs this module. If not, the directory stays empty. */
  public boolean isEnabled() {
    return settings.enabled();
  }

  @Override
  protected PeerExchange machine(ProtocolContext context) {
    PeerMetadata metadata = issueMetadata(context.self(), context.tools().clock().nowMs());
    unreachable.clear();
    if (directory.size() == 0) {
      load(context);
    }
    var random = new SplittableRandom(context.tools().random().nextLong());
    return new PeerExchange(
        settings.exchange(),
        metadata,
        whenSelfChanges(context).entry(),
        directory.snapshot(),
        random);
  }

  @Override
  protected Carrier<PexMessage> carrier() {
    return UnaryProtocol.of(
            PeerExchange.PROTOCOL,
            PexMessage.MAX_BYTES,
            PexMessage::encoded,
            (connection, bytes) -> PexMessage.decode(bytes))
        .emptyResponse(PexMessage.ACK, request -> true)
        .carrier(settings.requests());
  }

  @Override
  protected PeerExchange.SetSelf whenSelfChanges(ProtocolContext context) {
    return new PeerExchange.SetSelf(new PexEntry(context.self().signedRecord(), signedMetadata));
  }

  @Override
  protected void happened(
      PeerExchange.Event event, Life<PeerExchange.SetSelf, PexMessage> incarnation) {
    ProtocolContext context = incarnation.context();
    switch (event) {
      case PeerExchange.Event.PeerUpdated(KnownPeer peer) -> {
        publish(peer, context);
        context.tools().notes().put(peer.record().peer().bytes(), peer.encoded());
      }
      case PeerExchange.Event.PeerRemoved(PeerId peer) -> {
        directory.remove(peer);
        context.tools().notes().remove(peer.bytes());
      }
      case PeerExchange.Event.Outranked(long seq) -> {
        context.tools().counters().count("peers.renumbered");
        issueMetadata(context.self(), seq + 1);
        context.self().renumberAbove(seq);
      }
      case PeerExchange.Event.Ignored(PeerId from, var cause, int entries) -> {
        String name = "peers.ignored." + cause.name().toLowerCase(Locale.ROOT);
        context.tools().counters().count(name, entries);
        context
            .tools()
            .log()
            .note(name, from, () -> "ignored " + entries + " peer exchange entries: " + cause);
      }
      case PeerExchange.Event.Probing(KnownPeer peer) -> prepareProbe(peer, context);
      case PeerExchange.Event.Split(String dataCentre, String failure) -> {
        unreachable.add(dataCentre);
        LOG.warn(
            "the network is split: this peer cannot connect to running peers in data centre {}, so"
                + " live events, calls and queue groups may not cross between {} and {}. Run"
                + " `kaiku node --border` in each data centre and let the border nodes reach each"
                + " other, or open the firewall between all peers. A peer with a proxy or with"
                + " kaiku.border.use = off needs border nodes that announce an address. One of the"
                + " failed dials: {}",
            dataCentre,
            settings.dataCentre(),
            dataCentre,
            failure);
      }
      case PeerExchange.Event.SplitEnded(String dataCentre) -> {
        unreachable.remove(dataCentre);
        LOG.info(
            "the network is no longer split: the peers in data centre {} can be reached again, or"
                + " have stopped",
            dataCentre);
      }
    }
  }

  /** Ensures that a probe tests the network, and fails for no expired address and no back-off. */
  private static void prepareProbe(KnownPeer peer, ProtocolContext context) {
    PeerId id = peer.record().peer();
    context.tools().counters().count("peers.probes");
    context.swarm().clearBackoff(id);
    context
        .peerstore()
        .update(
            (peerstore, nowMs) -> {
              if (peerstore.addresses(id, nowMs).isEmpty()) {
                peerstore.add(id, peer.record().addresses(), Provenance.SIGNED_RECORD, nowMs);
              }
            });
  }

  /**
   * Signs metadata whose sequence number is at least {@code minSeq}, and above all earlier ones.
   */
  private PeerMetadata issueMetadata(LocalPeer self, long minSeq) {
    metadataSeq = Math.max(metadataSeq + 1, minSeq);
    var metadata = new PeerMetadata(self.id(), metadataSeq, self.network(), settings.dataCentre());
    signedMetadata = metadata.seal(self.identity());
    return metadata;
  }

  /** Loads the peers of an earlier run from the datastore, and deletes corrupt entries. */
  private void load(ProtocolContext context) {
    Notes datastore = context.tools().notes();
    List<Bytes> corrupt = new ArrayList<>();
    datastore.forEach(
        (key, value) -> {
          try {
            publish(KnownPeer.decode(value), context);
          } catch (MalformedException e) {
            corrupt.add(key);
          }
        });
    corrupt.forEach(datastore::remove);
  }

  /** Adds a peer to the peerstore and the directory. */
  private void publish(KnownPeer peer, ProtocolContext context) {
    PeerId id = peer.record().peer();
    String dataCentre = PeerLabels.clean(peer.metadata().dataCentre());
    context
        .peerstore()
        .update(
            (peerstore, nowMs) -> {
              peerstore.accept(peer.signed(), new RecordSource.Requested(id), nowMs);
              peerstore.label(id, labels -> labels.withDataCentre(dataCentre), nowMs);
            });
    directory.put(peer);
  }
}
