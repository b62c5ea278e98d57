package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A part of a site's log as another site receives it: the records that it has asked for, and
 * between them what it must have before it goes on.
 *
 * @param batches encoded records, in the order of the log
 * @param needs in the order of their positions
 * @param order the indexes of the records in the order in which a message has them, or none if that
 *     is the order of the log
 */
public record Shipment(List<Bytes> batches, List<Need> needs, List<Integer> order) {
  public static final Shipment EMPTY = new Shipment(List.of(), List.of());

  /** The {@link Need#goneMs} of a table's events whose rows follow as copies, and are no loss. */
  public static final long CLEANED_MS = 1;

  /** The most needs. One record can have a few for each origin. */
  public static final int MAX_NEEDS = 8 * OriginVector.MAX_ORIGINS;

  /** What each record and each need counts against the limit of a session, besides its bytes. */
  public static final int ITEM_BYTES = 512;

  /**
   * Events that precede a record in the sender's log, and that it does not send.
   *
   * @param before the index of that record, or the number of records if it is in a later shipment
   * @param goneMs 0 if the sender holds the events. Otherwise it lacks those that follow the
   *     previous need of their origin, and they were published before this time.
   */
  public record Need(int before, OriginEnd end, long goneMs) {}

  /**
   * The state of the site that sends shipments.
   *
   * @param definition see {@link TopicEntry#definitionDigest}
   * @param formerPublishers see {@link Enforcement}; only the first part of a session has them
   * @param obstacle why the site imports nothing, or null
   * @param isPaused whether it sends no pulls, and has dropped all that it has not imported
   * @param epoch that of the {@link DurableMessage.IdleReport} if the session is now parked, or 0
   */
  public record Inventory(
      OriginVector held,
      @Nullable PeerId leader,
      long definition,
      List<PeerId> formerPublishers,
      @Nullable Refusal obstacle,
      boolean isPaused,
      long epoch) {
    Wire.Inventory toWire() {
      var wire = Wire.Inventory.newBuilder().setHeld(held.toWire()).setDefinition(definition);
      ValueEncoder.setOptional(leader, ValueEncoder::peer, wire::setLeader);
      wire.setObstacle(Refusal.codeOf(obstacle)).setPaused(isPaused).setEpoch(epoch);
      return wire.addAllFormerPublishers(ValueEncoder.peers(formerPublishers)).build();
    }

    static Inventory fromWire(Wire.Inventory wire) throws MalformedException {
      return new Inventory(
          OriginVector.fromWire(wire.getHeld()),
          wire.getLeader().isEmpty() ? null : ValueDecoder.peer(wire.getLeader()),
          wire.getDefinition(),
          ValueDecoder.peers(wire.getFormerPublishersList()),
          Refusal.fromCode(wire.getObstacle()),
          wire.getPaused(),
          wire.getEpoch());
    }
  }

  /** Creates a shipment whose records are sent in the order of the log. */
  public Shipment(List<Bytes> batches, List<Need> needs) {
    this(batches, needs, List.of());
  }

  /** Returns the records in the order in which a message has them. */
  List<Bytes> sentBatches() {
    return order.isEmpty() ? batches : order.stream().map(batches::get).toList();
  }

  /** Returns what it counts against the limit of a session. */
  public long weight() {
    return batches.stream().mapToLong(Bytes::size).sum()
        + (long) ITEM_BYTES * (batches.size() + needs.size());
  }

  Wire.Supply.Builder toWire() {
    var wire = Wire.Supply.newBuilder().addAllOrder(order);
    for (Need need : needs) {
      wire.addNeeds(
          Wire.Need.newBuilder()
              .setBefore(need.before)
              .setEnd(need.end.toWire())
              .setGoneMs(need.goneMs));
    }
    return wire;
  }

  static Shipment fromWire(Wire.Supply wire, List<Bytes> batches) throws MalformedException {
    List<Need> needs = new ArrayList<>();
    for (Wire.Need need : wire.getNeedsList()) {
      if (need.getBefore() < (needs.isEmpty() ? 0 : needs.getLast().before)
          || need.getBefore() > batches.size()) {
        throw new MalformedException("the needs of a shipment are out of order");
      }
      needs.add(
          new Need(
              need.getBefore(),
              OriginEnd.fromWire(need.getEnd()),
              ValueDecoder.number(need.getGoneMs())));
    }
    List<Integer> order = List.copyOf(wire.getOrderList());
    return new Shipment(order.isEmpty() ? batches : inLogOrder(batches, order), needs, order);
  }

  private static List<Bytes> inLogOrder(List<Bytes> sent, List<Integer> order)
      throws MalformedException {
    var batches = new Bytes[sent.size()];
    for (int at = 0; at < order.size(); at++) {
      int index = order.get(at);
      if (order.size() != sent.size()
          || index < 0
          || index >= sent.size()
          || batches[index] != null) {
        throw new MalformedException("the order of a shipment does not list each record once");
      }
      batches[index] = sent.get(at);
    }
    return List.of(batches);
  }
}
