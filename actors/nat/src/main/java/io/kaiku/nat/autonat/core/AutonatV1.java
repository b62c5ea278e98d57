package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.proto.MessageV1;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The first version of AutoNAT on the wire (libp2p specs: autonat/autonat-v1.md). It has neither a
 * nonce nor a way to pay, so nothing is dialed but the host that asks.
 */
public final class AutonatV1 {
  /** Its protocol. */
  public static final String ID = "/libp2p/autonat/1.0.0";

  private static final int OK = 0;
  private static final int DIAL_ERROR = 100;
  private static final int DIAL_REFUSED = 101;

  private static final ProtoLimits LIMITS =
      limits("Message")
          .scalar(1)
          .nested(
              2,
              limits("Dial")
                  .nested(
                      1,
                      limits("PeerInfo")
                          .bytes(1, 128)
                          .repeatedBytes(2, 128, Multiaddr.MAX_SIZE)
                          .build())
                  .build())
          .nested(
              3,
              limits("DialResponse").scalar(1).bytes(2, 1_024).bytes(3, Multiaddr.MAX_SIZE).build())
          .build();

  private AutonatV1() {}

  /** Asks to be dialed at one address. */
  public static Bytes question(PeerId self, Multiaddr address) {
    var peer =
        MessageV1.Peer.newBuilder()
            .setId(ProtoBytes.toByteString(self.bytes()))
            .addAddrs(ProtoBytes.toByteString(address.bytes()));
    return ProtoBytes.encode(
        MessageV1.newBuilder()
            .setType(0)
            .setDial(MessageV1.Dial.newBuilder().setPeer(peer))
            .build());
  }

  /** Reads a question. As in go and rust, the host that it came from replaces those it names. */
  public static AutonatMessage readQuestion(Bytes bytes, PeerId from, Multiaddr at)
      throws MalformedException {
    MessageV1.Peer peer = LIMITS.parse(bytes, MessageV1.parser()).getDial().getPeer();
    if (!ProtoBytes.fromByteString(peer.getId()).equals(from.bytes())) {
      throw new MalformedException("it asks to dial another peer than itself");
    }
    Set<Multiaddr> addresses = new LinkedHashSet<>();
    for (var each : peer.getAddrsList()) {
      Multiaddr named = AutonatMessage.known(ProtoBytes.fromByteString(each)).withoutPeerId();
      List<Component> parts = new ArrayList<>(named.components());
      if (each.size() < Multiaddr.MAX_SIZE / 2 && named.ip().isPresent() && at.ip().isPresent()) {
        parts.set(0, at.components().getFirst());
        addresses.add(Multiaddr.of(parts));
      }
    }
    return new AutonatMessage.AnyOf(List.copyOf(addresses));
  }

  /** Writes an answer. */
  public static Bytes answer(AutonatMessage answer) {
    var response = MessageV1.Response.newBuilder();
    if (answer instanceof AutonatMessage.ReachedAt(Multiaddr address)) {
      response.setStatus(OK).setAddr(ProtoBytes.toByteString(address.bytes()));
    } else {
      boolean dialed = answer instanceof Response said && said.outcome() == Outcome.NOT_REACHED;
      response.setStatus(dialed ? DIAL_ERROR : DIAL_REFUSED);
    }
    return ProtoBytes.encode(MessageV1.newBuilder().setType(1).setResponse(response).build());
  }

  /** Reads the answer for an address; that another one was reached says nothing of it. */
  public static AutonatMessage readAnswer(Bytes bytes, Multiaddr asked) throws MalformedException {
    MessageV1.Response response = LIMITS.parse(bytes, MessageV1.parser()).getResponse();
    Multiaddr reached = AutonatMessage.known(ProtoBytes.fromByteString(response.getAddr()));
    Outcome outcome =
        switch (response.getStatus()) {
          case OK -> reached.withoutPeerId().equals(asked) ? Outcome.REACHED : Outcome.REFUSED;
          case DIAL_ERROR -> Outcome.NOT_REACHED;
          case DIAL_REFUSED -> Outcome.REJECTED;
          default -> Outcome.FAILED;
        };
    return new Response(outcome, 0);
  }

  private static ProtoLimits.Builder limits(String name) {
    return ProtoLimits.message(name).maxBytes(AutonatMessage.MAX_BYTES);
  }
}
