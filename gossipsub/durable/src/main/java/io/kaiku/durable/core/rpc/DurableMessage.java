package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message about one durable topic. Any message may be lost: each request is idempotent and is
 * repeated until its response arrives.
 *
 * <p>A {@code version} is that of the sender's manifest. A client counts a response towards a
 * quorum only once it knows that version.
 */
public sealed interface DurableMessage {

  /** The most entries in a map of streams. */
  int MAX_STREAMS = 16_384;

  /** The most batches in a message. */
  int MAX_BATCHES = 2_048;

  /** How far a time in a message may be ahead of the receiving keeper's clock. */
  long MAX_CLOCK_LEAD_MS = 300_000;

  /**
   * The most bytes in the name of a topic, a data centre or a subscription, and in a subject
   * pattern.
   */
  int MAX_TEXT_BYTES = 512;

  /** Returns whether a text is within {@link #MAX_TEXT_BYTES}. */
  static boolean fitsText(String text) {
    return Bytes.utf8(text).size() <= MAX_TEXT_BYTES;
  }

  /**
   * A message from or to one client. An {@link Append} and its {@link Ack} have an epoch instead.
   */
  sealed interface Addressed extends DurableMessage {
    /** Returns the ID of the client, which is 0 for a keeper. */
    long client();

    /** Returns the number that a response shares with its request, or 0 if this kind has none. */
    default long request() {
      return 0;
    }
  }

  /** A request that a keeper can answer with {@link Refused}. */
  sealed interface Request extends Addressed {}

  /** A message to one client. */
  sealed interface Response extends Addressed {}

  /**
   * Requests a {@link Description}. Clients send it every second, which also shows that the keeper
   * is alive.
   */
  record Describe(long client, long sentMs, long version) implements Addressed {}

  /**
   * The response to {@link Describe}.
   *
   * @param manifest null if the client has a later one
   * @param clockMs the keeper's time of day
   * @param refusal why the keeper would refuse this client's batches now
   * @param enforcement null if the keeper does not serve the topic
   * @param leader null unless the topic is ordered and the keeper knows its leader
   */
  record Description(
      long client,
      long sentMs,
      @Nullable Manifest manifest,
      long clockMs,
      Bytes store,
      @Nullable Refusal refusal,
      @Nullable Enforcement enforcement,
      @Nullable Leadership leader,
      List<String> awaitedSites)
      implements Response {
    /** Describes a keeper that does not serve the topic. */
    public static Description ofRefusal(
        long client, long sentMs, long clockMs, Bytes store, @Nullable Refusal refusal) {
      return new Description(client, sentMs, null, clockMs, store, refusal, null, null, List.of());
    }
  }

  /**
   * Requests that batches of the sender be stored.
   *
   * @param stable the number up to which the stream has met the acknowledgement rule
   */
  record Append(Bytes epoch, long stable, List<Bytes> batches) implements DurableMessage {}

  /**
   * The response to {@link Append}.
   *
   * @param events those that are synced, or else those that were refused
   * @param receipts in an ordered topic, one for each of those batches. A majority of the keepers
   *     has synced them.
   */
  record Ack(
      Bytes epoch,
      long version,
      Bytes store,
      Ranges events,
      @Nullable Refusal refusal,
      List<Receipt> receipts)
      implements DurableMessage {
    /** Creates a response without receipts. */
    public Ack(Bytes epoch, long version, Bytes store, Ranges events, @Nullable Refusal refusal) {
      this(epoch, version, store, events, refusal, List.of());
    }
  }

  /** A client's request that a keeper passes on to its leader, or the leader's response to it. */
  record Forwarded(PeerId client, DurableMessage message) implements DurableMessage {}

  /** A request to the catalogue. Its topic is {@link Envelope#GROUP}. */
  record Manage(long client, long request, CatalogueRequest body) implements Addressed {}

  /** The response to {@link Manage}. */
  record Managed(long client, long request, CatalogueReply body) implements Response {}

  /**
   * A message between the keepers of a group, which has no response. Its topic is {@link
   * Envelope#GROUP}.
   */
  record Announce(Pulse pulse) implements DurableMessage {}

  /**
   * Requests a {@link TermConfirmed} from a member that has some copy of the log, and has seen no
   * later term. Its topic is {@link Envelope#GROUP}.
   */
  record TermCheck(long request, long term, long replica) implements Addressed {
    @Override
    public long client() {
      return 0;
    }
  }

  /** The response to {@link TermCheck}. */
  record TermConfirmed(long request) implements Addressed {
    @Override
    public long client() {
      return 0;
    }
  }

  /**
   * Opens or prolongs a session in which a keeper of another site sends what the sender's site
   * lacks of a replicated topic. Each is answered with a {@link Supply}, and further ones follow
   * when that keeper has new records.
   *
   * @param request the ID of the session
   * @param continues whether the sender has received a part of the session
   * @param held what the sender's site has committed
   * @param forwarded the origins of third sites whose records it wants besides the receiver's own
   * @param limit the {@linkplain Shipment#weight weight} of the whole session at which the receiver
   *     pauses
   * @param sharedId see {@link TopicSite}
   * @param sites all sites of the topic, or none if it continues a session
   * @param parks whether the sender would rather send an {@link IdleCheck} than further pulls
   * @param readsOrder whether the sender accepts a {@link Shipment#order}, as release 1.2 does not
   */
  record Pull(
      long request,
      String site,
      boolean continues,
      OriginVector held,
      List<Long> forwarded,
      long limit,
      long sharedId,
      List<String> sites,
      boolean parks,
      boolean readsOrder)
      implements Addressed {
    @Override
    public long client() {
      return 0;
    }
  }

  /** Keeps all parked sessions of the sender open, and requests an {@link IdleReport}. */
  record IdleCheck() implements DurableMessage {}

  /**
   * Names the parked sessions in which a pull would get news.
   *
   * @param epoch changes when the sender forgets a parked session; 0 if it has none
   */
  record IdleReport(long epoch, List<Long> changed) implements DurableMessage {
    /** The most sessions in one report. The others follow in the next. */
    public static final int MAX_SESSIONS = 4_096;
  }

  /**
   * A part of the session of a {@link Pull}, or its refusal.
   *
   * @param number from 0 within the session, so that the loss of a part is noticed
   * @param inventory null unless it answers a pull
   */
  record Supply(
      long request,
      long number,
      Shipment shipment,
      Shipment.@Nullable Inventory inventory,
      @Nullable Refusal refusal)
      implements Addressed {
    @Override
    public long client() {
      return 0;
    }
  }

  /**
   * A place in the changes of a keeper.
   *
   * @param incarnation random at each start of the keeper, whose changes then begin again
   */
  record Cursor(long incarnation, long change) {
    public static final Cursor START = new Cursor(0, 0);
  }

  /** Requests the batches that contain events from {@code first} to {@code last}. */
  record Want(StreamId stream, long first, long last) {
    /** The most in one {@link Read}. */
    public static final int MAX_COUNT = 1_024;
  }

  /**
   * Requests a {@link Page}. It replaces an earlier request of the same client.
   *
   * @param replica whether a keeper asks, which also gets subscriptions and events that are not
   *     stable
   * @param waitMs how long the keeper may wait until there is something to send
   * @param extraBytes how much larger than usual the page may be; see {@link PageMeter}
   * @param skipsRemoved whether the page may have records {@linkplain KeptBatch#encodedWithout with
   *     removed events}, whose hashes a reader of release 1.2 would take for a fork
   */
  record Read(
      long client,
      long request,
      long version,
      boolean replica,
      Cursor cursor,
      List<Want> wants,
      long waitMs,
      int extraBytes,
      boolean skipsRemoved)
      implements Request {
    /** The longest wait that a keeper allows. */
    public static final long MAX_WAIT_MS = 10_000;

    /** Creates a request of this release. */
    public Read(
        long client,
        long request,
        long version,
        boolean replica,
        Cursor cursor,
        List<Want> wants,
        long waitMs,
        int extraBytes) {
      this(client, request, version, replica, cursor, wants, waitMs, extraBytes, !replica);
    }

    /** Limits the extra bytes. */
    public Read {
      extraBytes = Math.clamp(extraBytes, 0, PageMeter.MAX_EXTRA_BYTES);
    }
  }

  /**
   * The response to {@link Read}.
   *
   * @param batches the wanted batches, the oldest first
   * @param truncated whether more of them are available at once
   */
  record Page(long client, long request, Changes changes, List<Bytes> batches, boolean truncated)
      implements Response {}

  /**
   * Some batches of a large {@link Page}, which follows with the rest; see {@link Envelope#split}.
   */
  record PagePart(long client, long request, List<Bytes> batches) implements Response {
    /**
     * The request number of the batches that a heartbeat has requested for retries. No page follows
     * them.
     */
    public static final long FOR_RETRIES = 0;
  }

  /**
   * What has changed at a keeper since a {@link Cursor}.
   *
   * @param complete whether the new cursor is at the end of the changes
   * @param horizonMs the time before which events have expired
   * @param replica null for a reader
   */
  record Changes(
      Cursor cursor,
      boolean complete,
      long horizonMs,
      List<StreamState> streams,
      @Nullable ReplicaChanges replica) {}

  /**
   * The changes that only other keepers receive.
   *
   * @param manifest null if the requester has a later one
   * @param proposalMs the horizon that this keeper proposes
   */
  record ReplicaChanges(
      @Nullable Manifest manifest,
      Bytes store,
      long proposalMs,
      List<Definition> definitions,
      List<Progress> progress,
      List<Removals> removals) {}

  /**
   * Some of the progress of a subscription.
   *
   * @param usedMs when a member was last reading
   * @param failures null if the sender or the receiver knows only offsets
   */
  record Progress(
      String name,
      Generation generation,
      long usedMs,
      Map<StreamId, BucketOffsets> offsets,
      @Nullable FailureState failures) {

    /** Creates progress without a failure state. */
    public Progress(
        String name, Generation generation, long usedMs, Map<StreamId, BucketOffsets> offsets) {
      this(name, generation, usedMs, offsets, null);
    }

    /** Returns it without failure state, which a small device does not keep. */
    public Progress onlyOffsets() {
      Map<StreamId, BucketOffsets> plain = new LinkedHashMap<>(offsets);
      plain.replaceAll((stream, position) -> position.onlyOffsets());
      return new Progress(name, generation, usedMs, plain);
    }
  }

  /**
   * Requests the state of a table after all writes that its site has acknowledged.
   *
   * @param key the key whose row is wanted, or an empty string for none
   * @param after a write in the table's home site that this site must have imported, or null
   */
  record GetRow(long client, long request, String key, @Nullable EventVersion after)
      implements Request {}

  /**
   * The response to {@link GetRow}.
   *
   * @param row null if the key has no value
   */
  record FoundRow(long client, long request, TableExtent table, @Nullable TableRow row)
      implements Response {}

  /**
   * The size of a table, and the part of its log that has its rows.
   *
   * @param firstOffset no row has a lower offset
   * @param end the last event, or null if there has been none
   * @param bytes the size of all keys, values and headers
   * @param clockMs a time of day that the clocks of a majority have reached, or 0
   * @param site the data centre of all its keepers, or an empty string
   */
  record TableExtent(
      long topicId,
      long firstOffset,
      @Nullable EventRef end,
      long keys,
      long bytes,
      long clockMs,
      String site) {}

  /** Requests the position of a start, and the generation of a subscription. */
  record Locate(long client, long request, String name, StartPoint start) implements Request {}

  /**
   * The response to {@link Locate}.
   *
   * @param position the last stable event of each stream that is known to precede the time
   */
  record Located(
      long client,
      long request,
      long version,
      @Nullable Definition definition,
      Map<StreamId, Long> position)
      implements Response {}

  /**
   * Requests that a generation of a subscription be stored, unless the keeper has a greater one.
   */
  record Define(long client, long request, Definition definition) implements Request {}

  /** The response to {@link Define}, after the sync. */
  record Defined(long client, long request, long version) implements Response {}

  /**
   * Requests the leases of some buckets.
   *
   * @param renewal whether a majority has already accepted the token
   */
  record Claim(long buckets, long token, boolean renewal) {}

  /**
   * Commits a member's progress and states all its claims. It releases the member's other leases.
   *
   * @param available whether the member wants a share of the buckets
   * @param reading whether it has read since its last heartbeat
   * @param role what its handler does, which all members must agree on; null if it does not say
   * @param failures null if the member knows only offsets
   * @param subjectsTag see {@link Definition#subjectsTag}; 0 if the member cannot follow a change
   */
  record Heartbeat(
      long client,
      long request,
      String name,
      Generation generation,
      boolean available,
      boolean reading,
      List<Claim> claims,
      Map<StreamId, BucketOffsets> offsets,
      @Nullable String role,
      @Nullable FailureState failures,
      SubscriptionDetails.Load load,
      long subjectsTag)
      implements Request {
    /** The longest role. A character takes up to three bytes. */
    public static final int MAX_ROLE_CHARS = 300;
  }

  /**
   * The result of the claims of a {@link Heartbeat}.
   *
   * @param granted the buckets whose lease has begun or was renewed
   * @param outbid the buckets that need a token above {@code highestToken}
   * @param members the available members
   */
  record Leases(long granted, long outbid, long highestToken, List<Long> members) {
    /** The most members of a subscription. */
    public static final int MAX_MEMBERS = 256;

    /** How long a lease lasts. */
    public static final long DURATION_MS = 10_000;
  }

  /**
   * The response to {@link Heartbeat}, after the sync.
   *
   * @param definition null unless it replaces the member's generation
   * @param progress has offsets and the states of buckets only if a new lease was granted
   * @param commitRefusal why some offsets of the heartbeat were not stored. The leases are valid
   *     nevertheless.
   * @param otherRole the role of another member, if it differs from that of the heartbeat
   */
  record Grant(
      long client,
      long request,
      long version,
      long horizonMs,
      @Nullable Definition definition,
      Progress progress,
      Leases leases,
      @Nullable Refusal commitRefusal,
      @Nullable String otherRole)
      implements Response {}

  /**
   * Requests that each {@link Renew} count as a repetition of an idle member's heartbeat. A keeper
   * that does not agree sends no response.
   *
   * @param request the number of that heartbeat
   * @param cursor the changes that the member has read, or {@link Cursor#START} if it has no bucket
   */
  record Quiesce(long client, long request, long version, String name, Cursor cursor)
      implements Addressed {}

  /** The response to {@link Quiesce}, which follows the {@link Grant}. */
  record Quiesced(long client, long request) implements Response {}

  /** Requests a heartbeat from an owner, because another one has come, gone or released a lease. */
  record Nudge(long client) implements Response {}

  /**
   * Repeats the heartbeats of some quiescent members of a peer, and prolongs their waiting reads.
   * Its topic is {@link Envelope#GROUP}.
   */
  record Renew(long client, long request, List<Long> members) implements Addressed {
    /** The most members that a keeper accepts in one request. */
    public static final int MAX_MEMBERS = 480;
  }

  /**
   * The response to {@link Renew}.
   *
   * @param declined the members that must resume their own requests, because a response might
   *     differ
   */
  record Renewed(long client, long request, List<Long> declined) implements Addressed {}

  /**
   * Requests a {@link Report}.
   *
   * @param givesUp whether to declare the unavailable events lost, so that readers are notified and
   *     go on. That has no effect unless all keepers, also the retired ones, confirm within ten
   *     seconds that they lack them.
   */
  record Inspect(long client, boolean givesUp) implements Request {}

  /**
   * Requests that a subscription skip a failing event, or else retry or discard dead letters.
   *
   * @param applies false if it only asks for their states
   */
  record Intervene(
      long client,
      long request,
      String name,
      boolean applies,
      @Nullable EventRef skip,
      List<FailureState.Retry> retries,
      boolean discards)
      implements Request {}

  /**
   * The response to {@link Intervene}, after the sync, with the state of the skip or of each retry.
   */
  record Intervened(long client, long request, long version, List<InterventionState> states)
      implements Response {}

  /** The response to {@link Inspect}. The status of a large topic can be a second old. */
  record Report(long client, KeeperStatus status) implements Response {}

  /** The response to a request of a reader or manager that the keeper refuses. */
  record Refused(long client, long request, Refusal refusal) implements Response {}
}
