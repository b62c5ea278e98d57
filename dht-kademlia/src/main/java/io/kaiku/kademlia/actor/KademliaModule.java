package io.kaiku.kademlia.actor;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.DatastoreEntry;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KademliaMessage;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.LocalPeer;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link Kademlia} DHT in a peer, with a child actor for each lookup. One instance serves
 * one peer. The public methods are thread-safe.
 */
public final class KademliaModule
    extends MachineModule<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> {
  private final KademliaSettings settings;
  private final ValidatorRegistry validators;
  private final LookupRunner lookups;
  private final boolean isStandby;
  private volatile @Nullable ActorRef<Kademlia.Command> actor;
  private boolean isActing; // guarded by this
  private final DhtPersistence persistence = new DhtPersistence();
  private final Set<CompletableFuture<List<List<Contact>>>> bucketRequests =
      ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  /**
   * Creates the module.
   *
   * @param name distinguishes this DHT from the peer's others; empty for the primary one
   * @param isStandby whether the peer may become a server through {@link #act}
   */
  public KademliaModule(
      String name, KademliaSettings settings, ValidatorRegistry validators, boolean isStandby) {
    super(
        name.isEmpty() ? "kademlia" : "kademlia-" + name,
        Kademlia.Command.class,
        List.of(settings.protocol()));
    this.settings = settings;
    this.validators = validators;
    this.isStandby = isStandby;
    this.lookups = new LookupRunner(settings, validators);
  }

  /** Returns the validators of the namespaces that this DHT stores. */
  public ValidatorRegistry validators() {
    return validators;
  }

  /** Returns whether peers publish their signed records. IPFS has no namespace for them. */
  public boolean storesPeerRecords() {
    return !settings.protocol().startsWith("/ipfs/");
  }

  /** Returns the number of servers in the routing table. */
  public int routingTableSize() {
    return persistence.serverCount();
  }

  /**
   * Returns the routing table, indexed by common prefix length with the local key. The caller must
   * time the future out, because an actor that stops does not complete it.
   */
  public CompletableFuture<List<List<Contact>>> buckets(PeerHandle peer) {
    var buckets = new CompletableFuture<List<List<Contact>>>();
    bucketRequests.add(buckets);
    var unused = buckets.whenComplete((result, failure) -> bucketRequests.removeIf(Future::isDone));
    peer.protocol(this).tell(new Kademlia.Command.GetBuckets());
    return buckets;
  }

  /** Returns a stage that completes once a server has responded. Earlier lookups would fail. */
  public CompletionStage<Void> ready() {
    return ready.copy();
  }

  /**
   * Registers the listener of one lookup, and returns the request ID for the {@link
   * Kademlia.Command} that starts it.
   *
   * @param listener called in an actor with each event; returns false to end the lookup
   * @param done completes when the caller no longer waits, which releases the listener
   */
  public long register(Predicate<Lookup.Event> listener, CompletionStage<?> done) {
    return lookups.register(listener, done);
  }

  /** Returns the protocol ID. */
  public String protocol() {
    return settings.protocol();
  }

  /** Returns whether the mode makes the peer a server at present. */
  public boolean isDedicated(LocalPeer self) {
    return switch (settings.mode()) {
      case SERVER -> true;
      case AUTO -> self.isPublic() && self.verdicts().containsValue(true);
      case CLIENT, OFF -> false;
    };
  }

  /** Sets whether a standby serves regardless of the mode. */
  public synchronized void act(LocalPeer self, boolean acting) {
    isActing = acting;
    updateService(self);
  }

  /** Sends {@link Kademlia.Command.HandOver} to the actor, if that has started. */
  public void handOver(PeerId server) {
    ActorRef<Kademlia.Command> current = actor;
    if (current != null) {
      current.tell(new Kademlia.Command.HandOver(server));
    }
  }

  @Override
  protected void began(Life<Kademlia.Command, KademliaMessage> incarnation) {
    actor = incarnation.self();
  }

  private synchronized void updateService(LocalPeer self) {
    if (isServed()) {
      self.withhold(settings.protocol(), !isActing && !isDedicated(self));
    }
  }

  @Override
  protected boolean isServed() {
    return isStandby || settings.mode() != KademliaSettings.Mode.CLIENT;
  }

  @Override
  public boolean isWithheldAtFirst() {
    return settings.mode() != KademliaSettings.Mode.SERVER;
  }

  @Override
  protected Kademlia machine(ProtocolContext context) {
    List<DatastoreEntry> records = persistence.load(context.tools().notes());
    var machine =
        new Kademlia(
            context.localPeer(),
            settings.lookup().k(),
            settings.maxKeys(),
            validators,
            peer -> context.swarm().peer(peer).isPresent(),
            persistence.servers(),
            new SplittableRandom(context.tools().random().nextLong()));
    records.forEach(record -> machine.restore(record.message(), record.storedAtMs()));
    return machine;
  }

  @Override
  protected Carrier<KademliaMessage> carrier() {
    return UnaryProtocol.<KademliaMessage>of(
            settings.protocol(),
            KademliaMessage.MAX_BYTES,
            message -> message.withoutAddresslessPeers().encoded(Instant.now()),
            (connection, bytes) -> KademliaMessage.decodeRequest(bytes))
        .responses(
            KademliaMessage.MAX_RESPONSE_BYTES,
            (connection, bytes) -> KademliaMessage.decodeResponse(bytes))
        .emptyResponse(
            KademliaMessage.NONE, request -> request.type() == KademliaMessage.Type.ADD_PROVIDER)
        .served(isServed())
        .persistent()
        .truncatingResponses()
        .carrier(settings.requests());
  }

  @Override
  protected Kademlia.Command whenSelfChanges(ProtocolContext context) {
    LocalPeer self = context.self();
    updateService(self);
    Contact contact = settings.contact(self.id(), self.advertisedAddresses());
    if (contact.addresses().isEmpty() || !storesPeerRecords()) {
      return new Kademlia.Command.SetSelf(contact, Bytes.EMPTY);
    }
    Bytes record =
        contact.addresses().equals(self.advertisedAddresses())
            ? self.signedRecord()
            : new PeerRecord(self.id(), context.tools().clock().nowMs(), contact.addresses())
                .seal(self.identity())
                .encoded();
    return new Kademlia.Command.SetSelf(contact, record);
  }

  @Override
  protected void happened(
      Kademlia.Event event, Life<Kademlia.Command, KademliaMessage> incarnation) {
    Tools tools = incarnation.context().tools();
    switch (event) {
      case Kademlia.Event.StartLookup start -> lookups.start(start, incarnation);
      case Kademlia.Event.ResolveServer(PeerId peer) -> {
        var unused =
            resolve(peer, incarnation, Kademlia.Command.ServerResolved::new)
                .thenRun(() -> ready.complete(null));
      }
      case Kademlia.Event.ResolveTarget(long exchange, KademliaMessage response, PeerId peer) -> {
        var unused =
            resolve(
                peer,
                incarnation,
                target -> new Kademlia.Command.TargetResolved(exchange, response, target));
      }
      case Kademlia.Event.Rejected(PeerId from, String reason) -> {
        tools.counters().count("dht.refused");
        tools.log().note("dht.refused", from, () -> reason);
      }
      case Kademlia.Event.Buckets(var buckets) ->
          List.copyOf(bucketRequests).forEach(request -> request.complete(buckets));
      case Kademlia.Event.Change change -> persistence.apply(change, tools.notes());
    }
  }

  /** Reads a peer's addresses from the peerstore and passes them to the state machine. */
  private CompletionStage<Void> resolve(
      PeerId peer,
      Life<Kademlia.Command, KademliaMessage> incarnation,
      Function<Contact, Kademlia.Command> command) {
    return incarnation
        .context()
        .peerstore()
        .ask((peerstore, nowMs) -> peerstore.addresses(peer, nowMs))
        .thenAccept(
            addresses -> incarnation.self().tell(command.apply(settings.contact(peer, addresses))));
  }
}
