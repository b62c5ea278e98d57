package io.kaiku.services.core;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.services.proto.Wire;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The signed list of the services that one peer provides, and of the topics that it has joined.
 *
 * @param seq increases with each version
 * @param services the minor version of each service, by protocol ID; empty once all are withdrawn
 * @param catalogue the topics in the catalogue of a keeper; empty if the peer does not announce any
 * @param envelope a signed envelope with the hash of the encoding, which may be too large for one,
 *     followed by that encoding
 */
public record ServiceOffer(
    PeerId peer,
    long seq,
    String dataCentre,
    List<Multiaddr> addresses,
    Map<String, Integer> services,
    TopicFilter topics,
    TopicFilter catalogue,
    Bytes envelope) {
  /** The most services of one peer. */
  public static final int MAX_SERVICES = 256;

  /** The most bytes in the protocol ID of a service. */
  public static final int MAX_PROTOCOL_BYTES = 160;

  static final int MAX_BYTES = 56 << 10;

  static final int MAX_ADDRESSES = 8;
  static final int MAX_ADDRESS_BYTES = 512;
  private static final String DOMAIN = "kaiku-service-offer";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("kaiku/offer");

  /** Signs an offer. It has the first eight of the addresses. */
  static ServiceOffer sign(
      Identity identity,
      long seq,
      String dataCentre,
      List<Multiaddr> addresses,
      Map<String, Integer> services,
      TopicFilter topics,
      TopicFilter catalogue) {
    List<Multiaddr> included =
        addresses.stream()
            .filter(address -> address.bytes().size() <= MAX_ADDRESS_BYTES)
            .limit(MAX_ADDRESSES)
            .toList();
    var payload =
        Wire.Offer.newBuilder()
            .setSeq(seq)
            .setDataCentre(dataCentre)
            .setTopics(ProtoBytes.toByteString(topics.bits()))
            .setNetwork(topics.network())
            .setCatalogue(ProtoBytes.toByteString(catalogue.bits()));
    included.forEach(address -> payload.addAddresses(ProtoBytes.toByteString(address.bytes())));
    services.forEach(
        (protocol, version) ->
            payload.addServices(
                Wire.Service.newBuilder().setProtocol(protocol).setVersion(version)));
    Bytes body = ProtoBytes.encode(payload.build());
    Bytes envelope =
        Varint.delimited(
                SignedEnvelope.seal(identity, DOMAIN, PAYLOAD_TYPE, Sha256.of(body)).encoded())
            .concat(body);
    return new ServiceOffer(
        identity.peerId(), seq, dataCentre, included, services, topics, catalogue, envelope);
  }

  /** Identifies one version of a peer's offer. */
  record Version(PeerId peer, long seq) {}

  /** Returns the version that an offer claims to be, which is far cheaper than verifying it. */
  static Version claimedVersion(Bytes envelope) throws MalformedException {
    Parts parts = Parts.of(envelope);
    return new Version(
        SignedEnvelope.claimedSigner(parts.signed),
        ServiceWireLimits.OFFER.parse(parts.body, Wire.Offer.parser()).getSeq());
  }

  private record Parts(Bytes signed, Bytes body) {
    static Parts of(Bytes envelope) throws MalformedException {
      long length = Varint.get(envelope, 0);
      int start = Varint.size(length);
      if (length < 0 || length > envelope.size() - start) {
        throw new MalformedException("an offer is truncated");
      }
      int end = start + (int) length;
      return new Parts(envelope.slice(start, end), envelope.slice(end));
    }
  }

  /** Verifies and decodes an offer. Addresses of unknown transports are skipped. */
  static ServiceOffer open(Bytes envelope) throws MalformedException {
    Parts parts = Parts.of(envelope);
    Bytes body = parts.body;
    SignedEnvelope opened = SignedEnvelope.open(parts.signed, DOMAIN);
    Wire.Offer payload = ServiceWireLimits.OFFER.parse(body, Wire.Offer.parser());
    if (!opened.payloadType().equals(PAYLOAD_TYPE)
        || !opened.payload().equals(Sha256.of(body))
        || payload.getSeq() < 0) {
      throw new MalformedException("the envelope does not contain an offer");
    }
    Map<String, Integer> services = new TreeMap<>();
    payload
        .getServicesList()
        .forEach(service -> services.put(service.getProtocol(), service.getVersion()));
    List<Multiaddr> addresses =
        payload.getAddressesList().stream().flatMap(ServiceOffer::decodeAddress).toList();
    return new ServiceOffer(
        opened.signer(),
        payload.getSeq(),
        payload.getDataCentre(),
        addresses,
        Collections.unmodifiableMap(services),
        new TopicFilter(payload.getNetwork(), ProtoBytes.fromByteString(payload.getTopics())),
        new TopicFilter("", ProtoBytes.fromByteString(payload.getCatalogue())),
        envelope);
  }

  /** Returns whether this offer differs from an earlier one of its peer only in its version. */
  boolean isRenewalOf(ServiceOffer earlier) {
    return dataCentre.equals(earlier.dataCentre)
        && addresses.equals(earlier.addresses)
        && services.equals(earlier.services)
        && topics.equals(earlier.topics)
        && catalogue.equals(earlier.catalogue);
  }

  /** Returns whether this offer only withdraws the earlier ones. */
  boolean isEmpty() {
    return services.isEmpty() && topics.isEmpty();
  }

  private static Stream<Multiaddr> decodeAddress(ByteString encoded) {
    try {
      return Stream.of(Multiaddr.fromBytes(ProtoBytes.fromByteString(encoded)));
    } catch (MalformedException unknownTransport) {
      return Stream.empty();
    }
  }
}
