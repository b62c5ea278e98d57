package io.kaiku.kademlia.core;

import com.google.protobuf.ByteString;
import io.kaiku.kademlia.proto.DhtMessage;
import io.kaiku.kademlia.proto.DhtPeer;
import io.kaiku.kademlia.proto.DhtRecord;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A DHT request or response; both have the same fields (libp2p specs, kad-dht/README.md, "RPC
 * messages").
 *
 * @param key the record key or peer ID that the request concerns
 * @param value the value to store or the value found; null if there is none
 * @param providers the providers of the key that the sender knows
 * @param closerPeers the peers closest to the key that the sender knows
 */
public record KademliaMessage(
    Type type,
    Bytes key,
    @Nullable Bytes value,
    List<Contact> providers,
    List<Contact> closerPeers) {

  /** The message type. The ordinal is the number on the wire. */
  public enum Type {
    PUT_VALUE,
    GET_VALUE,
    ADD_PROVIDER,
    GET_PROVIDERS,
    FIND_NODE,
    PING
  }

  /** The absence of a response: nothing is written to the stream. */
  public static final KademliaMessage NONE =
      new KademliaMessage(Type.PING, Bytes.EMPTY, null, List.of(), List.of());

  /** The maximum size of an inbound request. */
  public static final int MAX_BYTES = 64 << 10;

  /**
   * The maximum size of an inbound response; a longer one is truncated. go-libp2p sends up to 4
   * MiB: first 20 closer peers of up to 8 KiB each, then every provider that fits.
   */
  public static final int MAX_RESPONSE_BYTES = 256 << 10;

  /** The maximum size of an outbound message, which is the limit of rust-libp2p. */
  static final int MAX_SENT_BYTES = (16 << 10) - 16;

  /** The maximum size of a key. */
  public static final int MAX_KEY_BYTES = 512;

  /** The maximum size of a value other than an IPNS record. It leaves room for the closer peers. */
  public static final int MAX_VALUE_BYTES = 8 << 10;

  private static final List<Type> TYPES = List.of(Type.values());

  /** How many providers, and how many closer peers, are kept from a message. */
  private static final int MAX_PEERS = 256;

  /** How many addresses are kept for each peer of a message. */
  private static final int MAX_ADDRESSES = 64;

  /**
   * The maximum number of fields in a message, which bounds the objects that parsing creates. The
   * shortest useful field, an address, is 10 bytes.
   */
  static final int MAX_FIELDS = MAX_RESPONSE_BYTES / 8;

  /** The maximum number of addresses that are sent per peer. */
  private static final int SENT_ADDRESSES = 8;

  public KademliaMessage {
    providers = List.copyOf(providers);
    closerPeers = List.copyOf(closerPeers);
  }

  /** Returns a request that has only a key. */
  public static KademliaMessage request(Type type, Bytes key) {
    return new KademliaMessage(type, key, null, List.of(), List.of());
  }

  /** Returns a PUT_VALUE request. */
  public static KademliaMessage put(Bytes key, Bytes value) {
    return new KademliaMessage(Type.PUT_VALUE, key, value, List.of(), List.of());
  }

  /** Returns an ADD_PROVIDER request. */
  public static KademliaMessage provide(Bytes key, Contact provider) {
    return new KademliaMessage(Type.ADD_PROVIDER, key, null, List.of(provider), List.of());
  }

  /** Returns a copy with this peer added as the first closer peer. */
  public KademliaMessage withCloserPeer(Contact peer) {
    var all = new ArrayList<Contact>(closerPeers);
    all.addFirst(peer);
    return new KademliaMessage(type, key, value, providers, all);
  }

  /**
   * Returns this message without the closer peers that have no known address. js-libp2p would take
   * such an entry as the final result of its search, and cache it.
   */
  public KademliaMessage withoutAddresslessPeers() {
    var dialable = closerPeers.stream().filter(peer -> !peer.addresses().isEmpty()).toList();
    return new KademliaMessage(type, key, value, providers, dialable);
  }

  /** Returns the response to this request. */
  KademliaMessage response(
      @Nullable Bytes foundValue, List<Contact> providerPeers, List<Contact> closerPeers) {
    return new KademliaMessage(type, key, foundValue, providerPeers, closerPeers);
  }

  /**
   * Encodes the message. Trailing peers that do not fit are omitted.
   *
   * @param now written as the record's {@code timeReceived}, which no implementation relies on
   */
  public Bytes encoded(Instant now) {
    var message =
        DhtMessage.newBuilder().setType(TYPES.indexOf(type)).setKey(ProtoBytes.toByteString(key));
    if (value != null) {
      message.setRecord(
          DhtRecord.newBuilder()
              .setKey(ProtoBytes.toByteString(key))
              .setValue(ProtoBytes.toByteString(value))
              .setTimeReceived(ByteString.copyFromUtf8(now.toString())));
    }
    int remaining = MAX_SENT_BYTES - message.build().getSerializedSize();
    for (var contact : providers) {
      var peer = encoded(contact);
      remaining -= size(peer);
      if (remaining >= 0) {
        message.addProviderPeers(peer);
      }
    }
    for (var contact : closerPeers) {
      var peer = encoded(contact);
      remaining -= size(peer);
      if (remaining >= 0) {
        message.addCloserPeers(peer);
      }
    }
    return ProtoBytes.encode(message.build());
  }

  /** Returns the encoded size, with a one-byte tag and a length of at most three bytes. */
  private static int size(DhtPeer peer) {
    return 4 + peer.getSerializedSize();
  }

  private static DhtPeer encoded(Contact contact) {
    var peer = DhtPeer.newBuilder().setId(ProtoBytes.toByteString(contact.peer().bytes()));
    contact.addresses().stream()
        .limit(SENT_ADDRESSES)
        .forEach(address -> peer.addAddrs(ProtoBytes.toByteString(address.bytes())));
    return peer.build();
  }

  /** Decodes a request. Unlike a response, it must have a key unless it is a PING. */
  public static KademliaMessage decodeRequest(Bytes bytes) throws MalformedException {
    var request = decode(bytes);
    if (request.key.isEmpty() && request.type != Type.PING) {
      throw new MalformedException("the DHT request has no key");
    }
    return request;
  }

  /** Decodes a response, which may have been truncated to {@link #MAX_RESPONSE_BYTES}. */
  public static KademliaMessage decodeResponse(Bytes bytes) throws MalformedException {
    return decode(bytes.size() == MAX_RESPONSE_BYTES ? completeFields(bytes) : bytes);
  }

  /** Returns the message without the field that the truncation has cut. */
  private static Bytes completeFields(Bytes truncated) {
    var in = ProtoBytes.toByteString(truncated).newCodedInput();
    int end = 0;
    try {
      while (!in.isAtEnd() && in.skipField(in.readTag())) {
        end = in.getTotalBytesRead();
      }
    } catch (IOException e) {
      // The field that begins at `end` is incomplete.
    }
    return truncated.slice(0, end);
  }

  /** Decodes a message. Invalid peers and addresses, and those beyond the limits, are skipped. */
  public static KademliaMessage decode(Bytes bytes) throws MalformedException {
    var message = MessageLimits.DHT_MESSAGE.parse(bytes, DhtMessage.parser());
    int type = message.getType();
    if (type < 0 || type >= TYPES.size()) {
      throw new MalformedException("unknown DHT message type " + type);
    }
    // rust-libp2p sends the key of a GET_VALUE response in the record only.
    var key = message.getKey().isEmpty() ? message.getRecord().getKey() : message.getKey();
    var value = message.getRecord().getValue();
    if (message.hasRecord() && !message.getRecord().getKey().equals(key)) {
      throw new MalformedException("the key of the record differs from the key of the message");
    }
    return new KademliaMessage(
        TYPES.get(type),
        ProtoBytes.fromByteString(key),
        message.hasRecord() ? ProtoBytes.fromByteString(value).compact() : null,
        contacts(message.getProviderPeersList()),
        contacts(message.getCloserPeersList()));
  }

  private static List<Contact> contacts(List<DhtPeer> peers) {
    var contacts = new ArrayList<Contact>();
    for (var peer : peers.subList(0, Math.min(peers.size(), MAX_PEERS))) {
      try {
        var id = PeerId.fromBytes(ProtoBytes.fromByteString(peer.getId()).compact());
        contacts.add(new Contact(id, addresses(id, peer.getAddrsList())));
      } catch (MalformedException e) {
        // Skip the peer: it may use a newer ID format.
      }
    }
    return contacts;
  }

  private static List<Multiaddr> addresses(PeerId peer, List<ByteString> encoded) {
    var addresses = new LinkedHashSet<Multiaddr>();
    for (var bytes : encoded.subList(0, Math.min(encoded.size(), MAX_ADDRESSES))) {
      try {
        var address = Multiaddr.fromBytes(ProtoBytes.fromByteString(bytes).compact());
        if (address.peerId().filter(other -> !other.equals(peer)).isEmpty()) {
          addresses.add(address.withoutPeerId());
        }
      } catch (MalformedException e) {
        // Skip the address: it may use an unknown protocol.
      }
    }
    addresses.remove(Multiaddr.EMPTY);
    return List.copyOf(addresses);
  }
}
