package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.kaiku.kademlia.proto.DhtMessage;
import io.kaiku.kademlia.proto.DhtPeer;
import io.kaiku.kademlia.proto.DhtRecord;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Responses in the shapes that rust-libp2p and go-libp2p send. */
class ForeignResponsesTest {
  private static final Bytes KEY = Bytes.utf8("/text/a");
  private static final Bytes VALUE = Bytes.utf8("value");

  @Test
  void aValueIsFoundWhenOnlyItsRecordHasTheKey() throws MalformedException {
    assertThat(lookUp(responseWithoutKey(KEY))).contains(new Lookup.Event.Value(VALUE));
  }

  @Test
  void aRecordOfAnotherKeyIsIgnored() throws MalformedException {
    assertThat(lookUp(responseWithoutKey(Bytes.utf8("/text/b"))))
        .noneMatch(Lookup.Event.Value.class::isInstance);
    assertThat(lookUp(responseWithoutKey(Bytes.EMPTY)))
        .noneMatch(Lookup.Event.Value.class::isInstance);
  }

  @Test
  void theFirstProvidersOfALongListAreKept() throws MalformedException {
    var response = DhtMessage.newBuilder().setType(3).addCloserPeers(peer(0, 1));
    for (int number = 1; number <= 300; number++) {
      response.addProviderPeers(peer(number, 1));
    }

    var message = KademliaMessage.decode(ProtoBytes.encode(response.build()));

    assertThat(message.closerPeers()).hasSize(1);
    assertThat(message.providers()).hasSize(256);
    assertThat(message.providers().getFirst().peer()).isEqualTo(SimPeer.numbered(1));
  }

  @Test
  void twentyPeersOfEightKibibytesEachAreKeptWithTheirFirstAddresses() throws MalformedException {
    var response = DhtMessage.newBuilder().setType(4);
    for (int number = 1; number <= 20; number++) {
      response.addCloserPeers(peer(number, 800));
    }

    assertThat(KademliaMessage.decode(ProtoBytes.encode(response.build())).closerPeers())
        .hasSize(20)
        .allSatisfy(contact -> assertThat(contact.addresses()).hasSize(64));
  }

  @Test
  void aResponseIsReadWhereverTheTruncationCutsIt() throws MalformedException {
    var providers = DhtMessage.newBuilder();
    for (int number = 1; number <= 6_000; number++) {
      providers.addProviderPeers(peer(number, 1));
    }
    Bytes tail = ProtoBytes.encode(providers.build());

    // The length of the key shifts the cut over every byte of a provider.
    for (int shift = 0; shift < 60; shift++) {
      var head = DhtMessage.newBuilder().setType(3).setKey(ByteString.copyFrom(new byte[shift]));
      Bytes whole = ProtoBytes.encode(head.addCloserPeers(peer(0, 1)).build()).concat(tail);

      var message =
          KademliaMessage.decodeResponse(whole.slice(0, KademliaMessage.MAX_RESPONSE_BYTES));

      assertThat(message.closerPeers()).hasSize(1);
      assertThat(message.providers()).hasSize(256);
    }
  }

  @Test
  void anOversizedAddressOrPeerIdIsSkipped() throws MalformedException {
    var oversized = ByteString.copyFrom(new byte[8_000]);
    var response =
        DhtMessage.newBuilder()
            .setType(4)
            .addCloserPeers(peer(1, 1).addAddrs(oversized))
            .addCloserPeers(peer(2, 1).setId(oversized));

    assertThat(KademliaMessage.decode(ProtoBytes.encode(response.build())).closerPeers())
        .containsExactly(new Contact(SimPeer.numbered(1), List.of(address(1))));
  }

  private static Multiaddr address(int port) {
    return Multiaddr.of("/ip4/192.0.2.1/tcp/" + port);
  }

  private static DhtPeer.Builder peer(int number, int addresses) {
    var peer =
        DhtPeer.newBuilder().setId(ProtoBytes.toByteString(SimPeer.numbered(number).bytes()));
    for (int port = 1; port <= addresses; port++) {
      peer.addAddrs(ProtoBytes.toByteString(address(port).bytes()));
    }
    return peer;
  }

  private static KademliaMessage responseWithoutKey(Bytes recordKey) throws MalformedException {
    var record =
        DhtRecord.newBuilder()
            .setKey(ProtoBytes.toByteString(recordKey))
            .setValue(ProtoBytes.toByteString(VALUE));
    return KademliaMessage.decode(
        ProtoBytes.encode(DhtMessage.newBuilder().setType(1).setRecord(record).build()));
  }

  /** Returns the events of a lookup of {@link #KEY} whose only server sends this response. */
  private static List<Lookup.Event> lookUp(KademliaMessage response) {
    var lookup =
        new Lookup(
            SimPeer.numbered(0),
            Lookup.Goal.value(KEY, 1),
            new Lookup.Config(20, 10, 1),
            new ValidatorRegistry(Map.of(), List.of("text")),
            List.of(new Contact(SimPeer.numbered(1), List.of())),
            0,
            peer -> true);
    var out = new Outbox<KademliaMessage, Long, Lookup.Event>();
    var events = new ArrayList<Lookup.Event>();
    lookup.handle(new In.Do<>(new Lookup.Start()), 0, out);
    out.drain(
        effect -> {
          switch (effect) {
            case Out.Ask<KademliaMessage, Long, Lookup.Event> ask ->
                lookup.handle(new In.Answered<>(ask.exchange(), response), 0, out);
            case Out.Emit<KademliaMessage, Long, Lookup.Event>(var event) -> events.add(event);
            default -> {}
          }
        });
    assertThat(events.getLast()).isInstanceOf(Lookup.Event.Finished.class);
    return events;
  }
}
