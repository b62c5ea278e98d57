package io.kaiku.kademlia.actor;

import io.kaiku.kademlia.actor.KademliaSettings.Mode;
import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.Message;
import io.kaiku.kademlia.core.Validators;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.Provenance;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/**
 * The DHT for one peer: its actor has a child for each lookup. What users want they tell it as
 * {@link Kademlia.Command}s.
 */
public final class KademliaModule
    extends MachineModule<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> {
  private final KademliaSettings settings;
  private final Validators validators;

  /** The table, for the next incarnation of the actor. */
  private final Map<PeerId, Contact> known = new ConcurrentHashMap<>();

  private final AtomicLong lookups = new AtomicLong();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  /**
   * A module with these settings, which stores values of these namespaces.
   *
   * @param name of the DHT, which differs from those that the peer has beside it; may be empty
   */
  public KademliaModule(String name, KademliaSettings settings, Validators validators) {
    super(
        name.isEmpty() ? "kademlia" : "kademlia-" + name,
        Kademlia.Command.class,
        List.of(settings.protocol()));
    this.settings = settings;
    this.validators = validators;
  }

  /** The namespaces whose values are stored. */
  public Validators validators() {
    return validators;
  }

  /**
   * Whether peers say in it where they are, beside what its servers know: IPFS has no place for
   * that.
   */
  public boolean storesPeerRecords() {
    return !settings.protocol().startsWith("/ipfs/");
  }

  /** How many servers are known. */
  public int routingTableSize() {
    return known.size();
  }

  /** Completes when a server has answered: before that nobody can be asked. */
  public CompletionStage<Void> ready() {
    return ready.copy();
  }

  @Override
  protected boolean isServed() {
    return settings.mode() != Mode.CLIENT;
  }

  @Override
  public boolean isWithheldAtFirst() {
    return settings.mode() == Mode.AUTO;
  }

  @Override
  protected Kademlia machine(ProtocolContext context) {
    List<Kademlia.Event.Kept> kept = recall(context.tools().notes());
    Kademlia machine =
        new Kademlia(
            context.localPeer(),
            settings.lookup().k(),
            settings.maxKeys(),
            validators,
            peer -> context.swarm().peer(peer).isPresent(),
            List.copyOf(known.values()),
            new SplittableRandom(context.tools().random().nextLong()));
    kept.forEach(machine::recall);
    return machine;
  }

  /** Reads what a former life has noted: servers, and what others have left here. */
  private List<Kademlia.Event.Kept> recall(Notes notes) {
    List<Kademlia.Event.Kept> kept = new ArrayList<>();
    List<Bytes> broken = new ArrayList<>();
    notes.forEach(
        (key, note) -> {
          try {
            Message said = Message.decode(note.slice(Long.BYTES));
            if (said.type() == Message.Type.FIND_NODE) {
              said.closerPeers().forEach(server -> known.putIfAbsent(server.peer(), server));
            } else {
              kept.add(new Kademlia.Event.Kept(said, note.beLong(0)));
            }
          } catch (MalformedException | IndexOutOfBoundsException e) {
            broken.add(key);
          }
        });
    broken.forEach(notes::remove);
    return kept;
  }

  @Override
  protected Carrier<Message> carrier() {
    return new Requests<>(settings.requests(), List.of(new OnTheWire()));
  }

  @Override
  protected Kademlia.Command whenSelfChanges(ProtocolContext context) {
    if (settings.mode() == Mode.AUTO) {
      boolean reached = context.self().isPublic() && context.self().verdicts().containsValue(true);
      context.self().withhold(settings.protocol(), !reached);
    }
    Contact own = contact(context.localPeer(), context.self().advertisedAddresses());
    boolean isStored = !own.addresses().isEmpty() && storesPeerRecords();
    return new Kademlia.Command.SetSelf(own, isStored ? record(own, context) : Bytes.EMPTY);
  }

  /** Says where we are; that which everybody gets does it, if this DHT is for all our addresses. */
  private static Bytes record(Contact own, ProtocolContext context) {
    if (own.addresses().equals(context.self().advertisedAddresses())) {
      return context.self().signedRecord();
    }
    return new PeerRecord(own.peer(), context.tools().clock().nowMs(), own.addresses())
        .seal(context.self().identity())
        .encoded();
  }

  @Override
  protected void happened(Kademlia.Event event, Life<Kademlia.Command, Message> life) {
    switch (event) {
      case Kademlia.Event.StartLookup(var goal, var seeds, long peers, var told) ->
          begin(goal, seeds, peers, told, life);
      case Kademlia.Event.Included(PeerId peer) -> {
        var unused =
            locate(
                    peer,
                    life,
                    contact -> {
                      known.put(peer, contact);
                      note(atServer(contact), 0, life);
                      return new Kademlia.Command.Located(contact);
                    })
                .thenRun(() -> ready.complete(null));
      }
      case Kademlia.Event.Sought(long exchange, PeerId peer, Message answer) -> {
        var unused =
            locate(
                peer, life, contact -> new Kademlia.Command.Answer(exchange, answer.with(contact)));
      }
      case Kademlia.Event.Removed(PeerId peer) -> {
        known.remove(peer);
        life.context().tools().notes().remove(keyOf(atServer(new Contact(peer, List.of()))));
      }
      case Kademlia.Event.Kept(Message said, long atMs) -> note(said, atMs, life);
      case Kademlia.Event.Dropped(Message said) ->
          life.context().tools().notes().remove(keyOf(said));
      case Kademlia.Event.Refused(PeerId from, String why) -> {
        life.context().tools().counters().count("dht.refused");
        life.context().tools().log().note("dht.refused", from, () -> why);
      }
      case Kademlia.Event.Shown(var to, var table) -> to.accept(table);
    }
  }

  /** A note is the message by which others would tell the same, after its time. */
  private static void note(Message said, long atMs, Life<Kademlia.Command, Message> life) {
    Notes notes = life.context().tools().notes();
    if (notes.equals(Notes.NONE)) {
      return; // nothing is encoded in vain
    }
    Bytes time = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(atMs).array());
    Bytes note = time.concat(said.encoded(Instant.ofEpochMilli(atMs)));
    notes.put(keyOf(said), note);
  }

  private static Message atServer(Contact server) {
    return Message.request(Message.Type.FIND_NODE, server.peer().bytes()).with(server);
  }

  /** There is one value for a key, and as many notes of providers as there are providers. */
  private static Bytes keyOf(Message said) {
    Bytes kind = Bytes.utf8(said.type().name());
    Bytes provider =
        said.providers().isEmpty() ? Bytes.EMPTY : said.providers().getFirst().peer().bytes();
    return kind.concat(Varint.delimited(said.key()), provider);
  }

  /** Looks up where a peer can be dialed, and tells the machine. */
  private CompletionStage<Void> locate(
      PeerId peer,
      Life<Kademlia.Command, Message> life,
      Function<Contact, Kademlia.Command> command) {
    return life.context()
        .peerstore()
        .ask((peerstore, nowMs) -> peerstore.addresses(peer, nowMs))
        .thenAccept(addresses -> life.self().tell(command.apply(contact(peer, addresses))));
  }

  private void begin(
      Lookup.Goal goal,
      List<Contact> seeds,
      long peers,
      Predicate<Lookup.Event> told,
      Life<Kademlia.Command, Message> life) {
    var context = life.context();
    LongConsumer took = Metrics.timer(MetricNames.DHT_LOOKUP, Map.of());
    long beganNanos = System.nanoTime();
    Predicate<Lookup.Event> goesOn =
        event -> {
          boolean on = happened(event, context, told);
          if (!on) {
            took.accept(System.nanoTime() - beganNanos);
          }
          return on;
        };
    var child =
        life.children()
            .task(
                "lookup-" + lookups.incrementAndGet(),
                () ->
                    MachineActor.child(
                        Lookup.Start.class,
                        context,
                        () ->
                            new Lookup(
                                context.localPeer(),
                                goal,
                                settings.lookup(),
                                validators,
                                seeds,
                                peers,
                                peer -> context.swarm().peer(peer).isPresent()),
                        life.shared(),
                        goesOn),
                cause -> {
                  var unused = told.test(new Lookup.Event.Aborted(cause));
                });
    child.ifPresentOrElse(
        lookup -> lookup.tell(new Lookup.Start()),
        () -> {
          context.tools().counters().count("dht.too_many_lookups");
          var cause = new IllegalStateException("too many lookups are running");
          var unused = told.test(new Lookup.Event.Aborted(cause));
        });
  }

  /** Whether the lookup is to go on. */
  private boolean happened(
      Lookup.Event event, ProtocolContext context, Predicate<Lookup.Event> told) {
    switch (event) {
      case Lookup.Event.Discovered(Contact contact) -> remember(contact, context);
      case Lookup.Event.Found(Contact contact) -> remember(contact, context);
      case Lookup.Event.Provider(Contact contact) -> remember(contact, context);
      default -> {
        // only for who wants it
      }
    }
    return told.test(event) && !(event instanceof Lookup.Event.Finished);
  }

  /** So that it can be dialed. */
  private void remember(Contact claimed, ProtocolContext context) {
    var contact = contact(claimed.peer(), claimed.addresses());
    if (!contact.addresses().isEmpty()) {
      context
          .peerstore()
          .update(
              (peerstore, nowMs) ->
                  peerstore.add(
                      contact.peer(), contact.addresses(), Provenance.PEER_EXCHANGE, nowMs));
    }
  }

  /** A peer at those of its addresses that this DHT is for. */
  private Contact contact(PeerId peer, List<Multiaddr> addresses) {
    return new Contact(
        peer,
        addresses.stream()
            .filter(
                address ->
                    settings.scopes().isEmpty() || settings.scopes().contains(address.scope()))
            .toList());
  }

  /** One message each way, but nobody confirms that he knows a provider now. */
  private final class OnTheWire implements Requests.Protocol<Message> {
    @Override
    public String id() {
      return settings.protocol();
    }

    @Override
    public boolean isServed() {
      return KademliaModule.this.isServed();
    }

    @Override
    public boolean isConversation() {
      return true;
    }

    @Override
    public Frames question() {
      return Frames.one(Message.MAX_BYTES);
    }

    @Override
    public Frames answer(Message question) {
      return question.type() == Message.Type.ADD_PROVIDER
          ? Frames.NONE
          : Frames.one(Message.MAX_RESPONSE_BYTES);
    }

    @Override
    public boolean truncatesResponses() {
      return true;
    }

    @Override
    public List<Bytes> encode(Message message) {
      return message.equals(Message.NONE)
          ? List.of()
          : List.of(message.withoutAddresslessPeers().encoded(Instant.now()));
    }

    @Override
    public Message readQuestion(Connection way, List<Bytes> frames) throws MalformedException {
      if (frames.isEmpty()) {
        throw new MalformedException("the substream ended before the question");
      }
      return Message.decodeQuestion(frames.getFirst());
    }

    @Override
    public Message readAnswer(Connection way, List<Bytes> frames) throws MalformedException {
      return frames.isEmpty() ? Message.NONE : Message.decodeResponse(frames.getFirst());
    }
  }
}
