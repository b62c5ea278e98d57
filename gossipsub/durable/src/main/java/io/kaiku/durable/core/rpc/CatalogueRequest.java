package io.kaiku.durable.core.rpc;

import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request about the topics or the members of a group, or of a lone keeper. Each can be repeated.
 *
 * @param version the version that the topic or the roster must have for the change to be made
 * @param sharedId see {@link TopicSite}
 */
public record CatalogueRequest(
    Kind kind,
    String name,
    long version,
    @Nullable TopicSpec spec,
    @Nullable GroupPlan plan,
    boolean isForced,
    List<String> sites,
    long sharedId) {

  /** Makes release 1.2 refuse a request for a table, instead of creating an ordinary topic. */
  private static final String TABLE_PREFIX = "TABLE_";

  /** What to do. The names of the constants are part of the wire format. */
  public enum Kind {
    /** A kind that a later release has added. */
    UNKNOWN,
    STATUS,
    FIND,
    LIST,
    DECLARE,
    CHANGE,
    DELETE,
    CONVERT,
    FOUND,
    PLAN,
    REPLICATE,
    RESUME,
    JOIN
  }

  /** Creates a request without sites. */
  public CatalogueRequest(
      Kind kind,
      String name,
      long version,
      @Nullable TopicSpec spec,
      @Nullable GroupPlan plan,
      boolean isForced) {
    this(kind, name, version, spec, plan, isForced, List.of(), 0);
  }

  /** Asks a keeper for its own view of its group. It needs no leader. */
  public static CatalogueRequest status() {
    return new CatalogueRequest(Kind.STATUS, "", 0, null, null, false);
  }

  public static CatalogueRequest find(String name) {
    return new CatalogueRequest(Kind.FIND, name, 0, null, null, false);
  }

  /** Asks for the next topics after a name. An empty reply ends the list. */
  public static CatalogueRequest list(String after) {
    return new CatalogueRequest(Kind.LIST, after, 0, null, null, false);
  }

  /** Creates a topic unless it exists, and returns it as it is. */
  public static CatalogueRequest declare(String name, TopicSpec spec) {
    return new CatalogueRequest(Kind.DECLARE, name, 0, spec, null, false);
  }

  public static CatalogueRequest change(String name, long version, TopicSpec spec) {
    return new CatalogueRequest(Kind.CHANGE, name, version, spec, null, false);
  }

  /** Deletes a topic. It also succeeds if there is none. */
  public static CatalogueRequest delete(String name, long version) {
    return new CatalogueRequest(Kind.DELETE, name, version, null, null, false);
  }

  /** Deletes a replicated topic in one site, which {@link #delete} refuses. */
  public static CatalogueRequest deleteInSite(String name, long version) {
    return new CatalogueRequest(Kind.DELETE, name, version, null, null, true);
  }

  /**
   * Sets the sites of a topic in one of them. If they no longer include that site, the request is
   * in progress until they have imported all that it has.
   *
   * @param version 0 to create the topic with {@code spec}, which is otherwise ignored
   * @param isForced whether to go on although the other sites lack events
   */
  public static CatalogueRequest replicate(
      String name,
      long version,
      TopicSpec spec,
      List<String> sites,
      long sharedId,
      boolean isForced) {
    return new CatalogueRequest(
        Kind.REPLICATE, name, version, spec, null, isForced, TopicSite.sorted(sites), sharedId);
  }

  /**
   * Makes an existing topic a site of a replicated topic that other sites already have.
   *
   * @param spec replaces its own, so that it shows their events to no other readers; or null
   * @param isForced whether to do so although it has other events, or would reorder its own
   */
  public static CatalogueRequest join(
      String name,
      long version,
      @Nullable TopicSpec spec,
      List<String> sites,
      long sharedId,
      boolean isForced) {
    return new CatalogueRequest(
        Kind.JOIN, name, version, spec, null, isForced, TopicSite.sorted(sites), sharedId);
  }

  /** Lets a new or restored site take events without waiting for the other sites. */
  public static CatalogueRequest resume(String name) {
    return new CatalogueRequest(Kind.RESUME, name, 0, null, null, false);
  }

  /**
   * Begins to convert a topic that has publisher order, and reports how far that has come.
   *
   * @param isForced whether to convert even if events are missing at all keepers, or a majority
   *     does not meet the topic's acknowledgement rule
   */
  public static CatalogueRequest convert(String name, boolean isForced) {
    return new CatalogueRequest(Kind.CONVERT, name, 0, null, null, isForced);
  }

  /**
   * Makes the keeper that receives it the first member of a new group. It must be sent to only one
   * keeper.
   */
  public static CatalogueRequest found(GroupPlan plan) {
    return new CatalogueRequest(Kind.FOUND, "", 0, null, plan, false);
  }

  /** Replaces the plan of a group. Its {@link #status} shows the progress. */
  public static CatalogueRequest plan(long version, GroupPlan plan) {
    return new CatalogueRequest(Kind.PLAN, "", version, null, plan, false);
  }

  Wire.CatalogueRequest toWire() {
    var wire =
        Wire.CatalogueRequest.newBuilder()
            .setKind(
                spec == null || spec.table() == null ? kind.name() : TABLE_PREFIX + kind.name())
            .setName(name)
            .setVersion(version)
            .setForced(isForced)
            .setSharedId(sharedId)
            .addAllSites(sites);
    if (spec != null) {
      wire.setSpec(spec.toWire());
    }
    if (plan != null) {
      wire.setPlan(plan.toWire());
    }
    return wire.build();
  }

  static CatalogueRequest fromWire(Wire.CatalogueRequest wire) throws MalformedException {
    String name = wire.getKind();
    Kind kind =
        ValueDecoder.constant(
                Kind.class,
                name.substring(name.startsWith(TABLE_PREFIX) ? TABLE_PREFIX.length() : 0))
            .orElse(Kind.UNKNOWN);
    return new CatalogueRequest(
        kind,
        wire.getName(),
        ValueDecoder.number(wire.getVersion()),
        kind == Kind.DECLARE
                || kind == Kind.CHANGE
                || kind == Kind.REPLICATE
                || (kind == Kind.JOIN && wire.hasSpec())
            ? TopicSpec.fromWire(wire.getSpec())
            : null,
        kind == Kind.FOUND || kind == Kind.PLAN ? GroupPlan.fromWire(wire.getPlan()) : null,
        wire.getForced(),
        TopicSite.sorted(wire.getSitesList()),
        wire.getSharedId());
  }
}
