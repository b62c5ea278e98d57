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
import io.kaiku.kernel.proto.ProtoLimits;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A question of the DHT or its answer, which have one shape (specs kad-dht/README.md, "RPC
 * messages").
 *
 * @param key what it is about
 * @param value to be stored, or found; null if there is none
 * @param providers who has what the key names, as far as the sender knows
 * @param closerPeers peers that may know more
 */
public record Message(
    Type type,
    Bytes key,
    @Nullable Bytes value,
    List<Contact> providers,
    List<Contact> closerPeers) {

  /** What is asked; the position is the number on the wire. */
  public enum Type {
    PUT_VALUE,
    GET_VALUE,
    ADD_PROVIDER,
    GET_PROVIDERS,
    FIND_NODE,
    PING
  }

  /** The answer that consists of nothing but the end of the substream. */
  public static final Message NONE =
      new Message(Type.PING, Bytes.EMPTY, null, List.of(), List.of());

  /** The longest request that we read. */
  public static final int MAX_BYTES = 64 << 10;

  /**
   * How much of a response we read. go-libp2p sends up to 4 MiB: first 20 closer peers of up to 8
   * KiB each, then every provider that fits.
   */
  public static final int MAX_RESPONSE_BYTES = 256 << 10;

  /** The longest message that we send, for rust-libp2p reads no more. */
  static final int MAX_SENT_BYTES = (16 << 10) - 16;

  /** The longest key. */
  public static final int MAX_KEY_BYTES = 512;

  /**
   * The longest value other than an IPNS record, so that the peers beside it fit a message, too.
   */
  public static final int MAX_VALUE_BYTES = 8 << 10;

  private static final List<Type> TYPES = List.of(Type.values());

  /** How many providers, and how many closer peers, are kept from a message. */
  private static final int MAX_PEERS = 256;

  /** How many addresses are kept for each peer of a message. */
  private static final int MAX_ADDRESSES = 64;

  /**
   * Bounds the objects that parsing creates. The shortest useful field, an address, is 10 bytes.
   */
  private static final int MAX_FIELDS = MAX_RESPONSE_BYTES / 8;

  /** Addresses of one peer that are passed on. */
  private static final int SENT_ADDRESSES = 8;

  private static final ProtoLimits PEER =
      ProtoLimits.message("Peer")
          .maxBytes(MAX_BYTES)
          .bytes(1, MAX_BYTES)
          .repeatedBytes(2, MAX_FIELDS, MAX_BYTES)
          .scalar(3)
          .build();

  private static final ProtoLimits LIMITS =
      ProtoLimits.message("Message")
          .maxBytes(MAX_RESPONSE_BYTES)
          .maxFields(MAX_FIELDS)
          .scalar(1)
          .bytes(2, MAX_KEY_BYTES)
          .nested(
              3,
              ProtoLimits.message("Record")
                  .maxBytes(MAX_BYTES)
                  .bytes(1, MAX_KEY_BYTES)
                  .bytes(2, MAX_BYTES)
                  .bytes(5, 64)
                  .build())
          .repeated(8, MAX_FIELDS, PEER)
          .repeated(9, MAX_FIELDS, PEER)
          .scalar(10)
          .build();

  public Message {
    providers = List.copyOf(providers);
    closerPeers = List.copyOf(closerPeers);
  }

  /** A question without a value. */
  public static Message request(Type type, Bytes key) {
    return new Message(type, key, null, List.of(), List.of());
  }

  /** Asks to store a value. */
  public static Message put(Bytes key, Bytes value) {
    return new Message(Type.PUT_VALUE, key, value, List.of(), List.of());
  }

  /** Says that a peer has what the key names. */
  public static Message provide(Bytes key, Contact provider) {
    return new Message(Type.ADD_PROVIDER, key, null, List.of(provider), List.of());
  }

  /** The same with one more peer that knows more, or is sought: the first one. */
  public Message with(Contact found) {
    var all = new ArrayList<Contact>(closerPeers);
    all.addFirst(found);
    return new Message(type, key, value, providers, all);
  }

  /**
   * Returns this message without the closer peers that have no known address. js-libp2p would take
   * such an entry as the final result of its search, and cache it.
   */
  public Message withoutAddresslessPeers() {
    var dialable = closerPeers.stream().filter(peer -> !peer.addresses().isEmpty()).toList();
    return new Message(type, key, value, providers, dialable);
  }

  /** Answers this question. */
  Message answer(@Nullable Bytes found, List<Contact> who, List<Contact> near) {
    return new Message(type, key, found, who, near);
  }

  /**
   * The message on the wire; peers that do not fit are left out, the last ones first.
   *
   * @param now stands in a record as the time at which we received it, which nobody relies on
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
    int room = MAX_SENT_BYTES - message.build().getSerializedSize();
    for (var contact : providers) {
      var peer = encoded(contact);
      room -= size(peer);
      if (room >= 0) {
        message.addProviderPeers(peer);
      }
    }
    for (var contact : closerPeers) {
      var peer = encoded(contact);
      room -= size(peer);
      if (room >= 0) {
        message.addCloserPeers(peer);
      }
    }
    return ProtoBytes.encode(message.build());
  }

  /** With a tag of one byte and a length of at most three. */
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

  /** Decodes a question, which is about a key; answers do not always repeat it. */
  public static Message decodeQuestion(Bytes bytes) throws MalformedException {
    var question = decode(bytes);
    if (question.key.isEmpty() && question.type != Type.PING) {
      throw new MalformedException("a question to the DHT is about a key");
    }
    return question;
  }

  /** Decodes a response, which may have been truncated to {@link #MAX_RESPONSE_BYTES}. */
  public static Message decodeResponse(Bytes bytes) throws MalformedException {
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
  public static Message decode(Bytes bytes) throws MalformedException {
    var message = LIMITS.parse(bytes, DhtMessage.parser());
    int type = message.getType();
    if (type < 0 || type >= TYPES.size()) {
      throw new MalformedException("no message of the DHT has the type " + type);
    }
    // rust-libp2p sends the key of a GET_VALUE response in the record only.
    var key = message.getKey().isEmpty() ? message.getRecord().getKey() : message.getKey();
    var value = message.getRecord().getValue();
    if (message.hasRecord() && !message.getRecord().getKey().equals(key)) {
      throw new MalformedException("the record is of another key");
    }
    return new Message(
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
        // A later version may have other ids; the rest of the message is as good as before.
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
        // There are kinds of addresses that we do not know.
      }
    }
    addresses.remove(Multiaddr.EMPTY);
    return List.copyOf(addresses);
  }
}
