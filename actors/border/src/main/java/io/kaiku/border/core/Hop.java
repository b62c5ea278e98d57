package io.kaiku.border.core;

import com.google.protobuf.ByteString;
import io.kaiku.border.proto.BorderHop;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.text.Printable;
import java.util.ArrayList;
import java.util.List;

/**
 * A peer on a path between sites.
 *
 * @param site the data centre label of its site
 */
public record Hop(PeerId peer, String site) {
  static final int MAX_SITE_BYTES = 64;

  /** Returns the cost of a path: fewer links between sites come first, and then fewer hops. */
  static int cost(List<Hop> hops) {
    int crossings = 0;
    for (int i = 1; i < hops.size(); i++) {
      crossings += hops.get(i).site.equals(hops.get(i - 1).site) ? 0 : 1;
    }
    return crossings * (CircuitPath.MAX_HOPS + 1) + hops.size();
  }

  /** Returns the position of a peer in a path, or -1. */
  static int indexOf(List<Hop> hops, PeerId peer) {
    for (int i = 0; i < hops.size(); i++) {
      if (hops.get(i).peer.equals(peer)) {
        return i;
      }
    }
    return -1;
  }

  static List<BorderHop> encode(List<Hop> hops) {
    return hops.stream()
        .map(
            hop ->
                BorderHop.newBuilder()
                    .setPeerId(ProtoBytes.toByteString(hop.peer.bytes()))
                    .setSite(ByteString.copyFromUtf8(hop.site))
                    .build())
        .toList();
  }

  /** Decodes a path, and rejects one that has a loop or fewer than {@code minHops} hops. */
  static List<Hop> decode(List<BorderHop> encoded, int minHops) throws MalformedException {
    if (encoded.size() < minHops) {
      throw new MalformedException("a path has " + encoded.size() + " hops, but needs " + minHops);
    }
    List<Hop> hops = new ArrayList<>();
    for (BorderHop hop : encoded) {
      PeerId peer = PeerId.fromBytes(ProtoBytes.fromByteString(hop.getPeerId()));
      String site = ProtoBytes.fromByteString(hop.getSite()).strictUtf8();
      if (site.isEmpty() || Printable.hasControls(site)) {
        throw new MalformedException("the site of " + peer + " is empty or has control characters");
      }
      if (indexOf(hops, peer) >= 0) {
        throw new MalformedException("a path has a loop, because it contains " + peer + " twice");
      }
      hops.add(new Hop(peer, site));
    }
    return List.copyOf(hops);
  }
}
