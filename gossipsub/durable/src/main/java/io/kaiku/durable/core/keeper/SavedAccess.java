package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The stored access lists of a topic.
 *
 * @param publishers the enforced list
 * @param former see {@link Enforcement#formerPublishers}; the latest removal is first
 */
record SavedAccess(
    Manifest.Access declared, @Nullable List<PeerId> publishers, List<PeerId> former) {
  static SavedAccess fromWire(Wire.SavedAccess wire) throws MalformedException {
    return new SavedAccess(
        new Manifest.Access(
            listOf(wire.hasDeclaredPublishers(), wire.getDeclaredPublishers()),
            listOf(wire.hasDeclaredReaders(), wire.getDeclaredReaders()),
            null),
        listOf(wire.hasPublishers(), wire.getPublishers()),
        ValueDecoder.peers(wire.getFormerPublishersList()));
  }

  private static @Nullable List<PeerId> listOf(boolean isPresent, Wire.PeerList list)
      throws MalformedException {
    return isPresent ? ValueDecoder.peers(list.getPeersList()) : null;
  }

  Wire.SavedAccess toWire() {
    var wire = Wire.SavedAccess.newBuilder().addAllFormerPublishers(ValueEncoder.peers(former));
    ValueEncoder.setList(declared.publishers(), wire::setDeclaredPublishers);
    ValueEncoder.setList(declared.readers(), wire::setDeclaredReaders);
    ValueEncoder.setList(publishers, wire::setPublishers);
    return wire.build();
  }
}
