package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.proto.MessageV1;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The codec of AutoNAT v1 (libp2p specs: autonat/autonat-v1.md). This version has neither a nonce
 * nor dial data, so a server dials only the client's own host.
 */
public final class AutonatV1 {
  /** The protocol id. */
  public static final String ID = "/libp2p/autonat/1.0.0";

  private static final int OK = 0;
  private static final int DIAL_ERROR = 100;
  private static final int DIAL_REFUSED = 101;

  private AutonatV1() {}

  /** Encodes a request to dial one address. */
  public static Bytes encodeRequest(PeerId self, Multiaddr address) {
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

  /**
   * Decodes a request. Like go-libp2p and rust-libp2p, it replaces the IP of each address with the
   * one that the request came from.
   */
  public static AutonatMessage decodeRequest(Bytes bytes, PeerId from, Multiaddr source)
      throws MalformedException {
    MessageV1.Peer peer =
        AutonatLimits.MESSAGE_V1.parse(bytes, MessageV1.parser()).getDial().getPeer();
    if (!ProtoBytes.fromByteString(peer.getId()).equals(from.bytes())) {
      throw new MalformedException("the AutoNAT request names a peer other than its sender");
    }
    Set<Multiaddr> addresses = new LinkedHashSet<>();
    for (var encoded : peer.getAddrsList()) {
      Multiaddr named =
          AutonatMessage.addressOrEmpty(ProtoBytes.fromByteString(encoded)).withoutPeerId();
      List<Component> parts = new ArrayList<>(named.components());
      if (encoded.size() < Multiaddr.MAX_SIZE / 2
          && named.ip().isPresent()
          && source.ip().isPresent()) {
        parts.set(0, source.components().getFirst());
        addresses.add(Multiaddr.of(parts));
      }
    }
    return new AutonatMessage.RequestV1(List.copyOf(addresses));
  }

  /** Encodes a response. */
  public static Bytes encodeResponse(AutonatMessage message) {
    var response = MessageV1.Response.newBuilder();
    if (message instanceof AutonatMessage.SuccessV1(Multiaddr address)) {
      response.setStatus(OK).setAddr(ProtoBytes.toByteString(address.bytes()));
    } else {
      boolean dialed = message instanceof Response result && result.outcome() == Outcome.DIAL_ERROR;
      response.setStatus(dialed ? DIAL_ERROR : DIAL_REFUSED);
    }
    return ProtoBytes.encode(MessageV1.newBuilder().setType(1).setResponse(response).build());
  }

  /** Decodes the response for an address. A success at any other address counts as a refusal. */
  public static AutonatMessage decodeResponse(Bytes bytes, Multiaddr requested)
      throws MalformedException {
    MessageV1.Response response =
        AutonatLimits.MESSAGE_V1.parse(bytes, MessageV1.parser()).getResponse();
    Multiaddr reached =
        AutonatMessage.addressOrEmpty(ProtoBytes.fromByteString(response.getAddr()));
    Outcome outcome =
        switch (response.getStatus()) {
          case OK -> reached.withoutPeerId().equals(requested) ? Outcome.OK : Outcome.DIAL_REFUSED;
          case DIAL_ERROR -> Outcome.DIAL_ERROR;
          case DIAL_REFUSED -> Outcome.REQUEST_REJECTED;
          default -> Outcome.INTERNAL_ERROR;
        };
    return new Response(outcome, 0);
  }
}
