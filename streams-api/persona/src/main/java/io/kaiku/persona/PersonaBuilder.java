package io.kaiku.persona;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.persona.core.PersonaKeys;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.streams.Addresses;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.PeerBuilder;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A builder for a {@link Persona}, created by {@link Persona#builder()}. Not thread-safe. */
public final class PersonaBuilder {
  private static final Logger LOG = LoggerFactory.getLogger(PersonaBuilder.class);

  private static final Duration MAX_VALIDITY = Duration.ofDays(36_500);

  private Supplier<Identity> identity;
  private String name = "anonymous";
  private List<String> purposes = List.of();
  private Duration validity = Duration.ofDays(365);
  private ContactBook book = ContactBook.inMemory();
  private final List<Channel> channels = new ArrayList<>();
  private List<Multiaddr> doorRelays = List.of();
  private final List<Consumer<PeerBuilder>> settings = new ArrayList<>();
  private Consumer<PeerBuilder> transport = builder -> {};
  private Consumer<PeerBuilder> system = builder -> {};

  PersonaBuilder() {
    Identity generated = Identity.generate(KeyType.ED25519, new SecureRandom());
    identity = () -> generated;
  }

  /**
   * Sets the persona's Ed25519 key, which no peer should use. Without one, each builder has a new
   * key.
   */
  public PersonaBuilder identity(Identity keyPair) {
    identity = () -> keyPair;
    return this;
  }

  /**
   * Loads the persona's key from a file, which is created if it does not exist. For an encrypted
   * file, use {@link Keys} and {@link #identity}.
   */
  public PersonaBuilder keyFile(Path file) {
    identity = Keys.plain(file)::loadOrCreate;
    return this;
  }

  /** Sets the name on the card, of at most 64 bytes. The default is {@code anonymous}. */
  public PersonaBuilder name(String cardName) {
    name = cardName;
    return this;
  }

  /** Sets the purposes on the card: up to eight, each of at most 64 bytes. */
  public PersonaBuilder purposes(String... cardPurposes) {
    purposes = List.of(cardPurposes);
    return this;
  }

  /** Sets how long the card is valid. The default is 365 days. */
  public PersonaBuilder validFor(Duration duration) {
    validity = duration;
    return this;
  }

  /** Sets the address book. The default is an empty one in memory. */
  public PersonaBuilder book(ContactBook contacts) {
    book = contacts;
    return this;
  }

  /**
   * Adds a channel on which the persona makes and takes calls, up to eight. The card lists its
   * name.
   */
  public PersonaBuilder channel(Channel channel) {
    channels.add(channel);
    return this;
  }

  /**
   * Sets up to four circuit relays at which the persona has a door. The card lists them, and
   * callers can send their requests there. These relays also carry calls with {@link
   * Disclose#RELAYED}. They see the persona's IP address.
   *
   * @param relays multiaddrs that end in {@code /p2p/…}
   */
  public PersonaBuilder doors(String... relays) {
    doorRelays = Arrays.stream(relays).map(PersonaBuilder::parseRelay).toList();
    return this;
  }

  private static Multiaddr parseRelay(String text) {
    Multiaddr relay = Addresses.parse("doors", text);
    if (relay.peerId().isEmpty()
        || relay.withoutPeerId().isEmpty()
        || relay.has(Protocol.P2P_CIRCUIT)) {
      throw new KaikuException.Misconfigured(
          "doors", relay + " is not the address of a relay", "use a multiaddr that ends in /p2p/…");
    }
    return relay;
  }

  /**
   * Sets the listen addresses of the transport identities, as {@link PeerBuilder#listen} does. A
   * fixed port links them, and is logged as a warning.
   */
  public PersonaBuilder listen(String... addresses) {
    String[] copy = addresses.clone();
    for (String text : copy) {
      Multiaddr address = Addresses.parse("listen", text);
      if (address.port(Protocol.TCP).orElse(0) != 0 || address.port(Protocol.UDP).orElse(0) != 0) {
        LOG.warn(
            "a persona listens on {}, whose fixed port lets observers link its transport"
                + " identities; use port 0",
            address);
      }
    }
    transport = transport.andThen(builder -> builder.listen(copy));
    return this;
  }

  /**
   * Adds public peers from which the transport identities learn their external address. The seeds
   * of a topic serve that purpose too.
   */
  public PersonaBuilder seeds(String... addresses) {
    String[] copy = addresses.clone();
    transport = transport.andThen(builder -> builder.seeds(copy));
    return this;
  }

  /**
   * Sets the relays through which a call with {@link Disclose#DIRECT} is connected if no hole punch
   * succeeds.
   */
  public PersonaBuilder relays(String... relays) {
    String[] copy = relays.clone();
    transport = transport.andThen(builder -> builder.relays(copy));
    return this;
  }

  /**
   * Adds settings for all peers of the persona, as {@link PeerBuilder#config(String)} does.
   * Settings that would reveal it, such as a name, a data directory or peer discovery, are
   * overridden.
   */
  public PersonaBuilder config(String hocon) {
    settings.add(builder -> builder.config(hocon));
    return this;
  }

  /**
   * Makes all connections of the persona through a SOCKS5 proxy, as {@link PeerBuilder#proxy} does.
   * There is then no hole punching, so its calls need {@link #doors} or {@link #relays}.
   */
  public PersonaBuilder proxy(String url) {
    settings.add(builder -> builder.proxy(url));
    return this;
  }

  /** Adds settings like {@link #config(String)}. */
  public PersonaBuilder config(Config config) {
    settings.add(builder -> builder.config(config));
    return this;
  }

  /** Runs the persona's peers in an existing ActorSystem, which it does not terminate. */
  public PersonaBuilder system(ActorSystem<?> existing) {
    system = builder -> builder.system(existing);
    return this;
  }

  /**
   * Signs a card without starting the persona. It works with every later start that has the same
   * key, and one of the same channels or doors.
   *
   * @throws KaikuException.Misconfigured if a text or a limit of the card is violated
   */
  public Card card() {
    return sign(keys());
  }

  /**
   * Starts the persona. Blocks until its transport identity is listening, and for up to ten seconds
   * until its door has a reservation.
   *
   * @throws KaikuException if a setting or the key is unusable, or an address cannot be bound
   */
  public Persona start() {
    PersonaKeys keys = keys();
    Card card = sign(keys);
    List<ChannelDriver> drivers = channels.stream().map(ChannelDriver::new).toList();
    String[] seeds =
        drivers.stream()
            .flatMap(driver -> driver.seeds().stream())
            .distinct()
            .toArray(String[]::new);
    var factory =
        new PeerFactory(
            List.copyOf(settings),
            transport
                .andThen(builder -> builder.seeds(seeds))
                .andThen(builder -> drivers.forEach(driver -> driver.configure(builder))),
            doorRelays);
    var switchboard = new Switchboard(keys, book, drivers, factory, system);
    try {
      switchboard.open();
    } catch (RuntimeException e) {
      switchboard.close();
      throw e;
    }
    return new Persona(card, book, switchboard);
  }

  private PersonaKeys keys() {
    try {
      return new PersonaKeys(identity.get());
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured("identity", e);
    }
  }

  private Card sign(PersonaKeys keys) {
    List<String> names = channels.stream().map(Channel::name).toList();
    if (names.contains(DoorMessages.ROUTE.channel())
        || new HashSet<>(names).size() < names.size()) {
      throw new KaikuException.Misconfigured(
          "channel",
          "the channels are named " + names,
          "give each a name of its own, other than door");
    }
    if (!validity.isPositive() || validity.compareTo(MAX_VALIDITY) > 0) {
      throw new KaikuException.Misconfigured(
          "validFor",
          "a card cannot be valid for " + validity,
          "use a positive time of up to 100 years");
    }
    PeerId door = keys.door().peerId();
    List<Multiaddr> doors =
        doorRelays.stream().map(relay -> RelaysOnly.circuit(relay, door)).toList();
    long nowMs = System.currentTimeMillis();
    try {
      return new Card(
          SignedCard.sign(
              keys,
              new SignedCard.Content(
                  name, purposes, names, doors, nowMs, nowMs + validity.toMillis())));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured("card", e);
    }
  }
}
