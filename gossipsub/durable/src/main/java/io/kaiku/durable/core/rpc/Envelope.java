package io.kaiku.durable.core.rpc;

import static io.kaiku.durable.core.rpc.ValueDecoder.each;
import static io.kaiku.durable.core.rpc.ValueDecoder.number;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Defined;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesced;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.Renew;
import io.kaiku.durable.core.rpc.DurableMessage.Renewed;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A message with its topic, and their encoding. */
public record Envelope(String topic, DurableMessage message) {

  /** The ID of the protocol whose messages are envelopes. */
  public static final String PROTOCOL = "/kaiku/log/1.0.0";

  /** The topic of the messages that concern a keeper's whole catalogue. No topic has this name. */
  public static final String GROUP = "";

  /** The largest encoding. */
  public static final int MAX_BYTES = 8 << 20;

  private static final int BATCH_TAG =
      Wire.Envelope.BATCHES_FIELD_NUMBER << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED;

  /** How much larger than itself the array of a decoded batch may be. */
  private static final int MAX_RETENTION_RATIO = 5;

  /**
   * Returns messages with the same effect, each with at most this many bytes of batches, or with
   * one batch. The receiver can then work on the first while the others are on their way.
   */
  public List<Envelope> split(int maxBytes) {
    if (message instanceof Forwarded(PeerId client, DurableMessage inner)) {
      return new Envelope(topic, inner)
          .split(maxBytes).stream()
              .map(part -> new Envelope(topic, new Forwarded(client, part.message)))
              .toList();
    }
    List<List<Bytes>> groups = group(batches(), maxBytes);
    if (groups.size() <= 1 || message instanceof Supply) { // Its sender keeps it small.
      return List.of(this);
    }
    List<Envelope> parts = new ArrayList<>();
    for (List<Bytes> batches : groups) {
      boolean isLast = parts.size() == groups.size() - 1;
      DurableMessage part =
          switch (message) {
            case Page page when isLast ->
                new Page(page.client(), page.request(), page.changes(), batches, page.truncated());
            case Page page -> new PagePart(page.client(), page.request(), batches);
            case Append append -> new Append(append.epoch(), append.stable(), batches);
            default -> throw new IllegalStateException("a part cannot be split again");
          };
      parts.add(new Envelope(topic, part));
    }
    return parts;
  }

  private static List<List<Bytes>> group(List<Bytes> batches, int maxBytes) {
    List<List<Bytes>> groups = new ArrayList<>();
    long bytes = 0;
    for (Bytes batch : batches) {
      if (groups.isEmpty()
          || bytes + batch.size() > maxBytes
          || groups.getLast().size() == DurableMessage.MAX_BATCHES) {
        groups.add(new ArrayList<>());
        bytes = 0;
      }
      groups.getLast().add(batch);
      bytes += batch.size();
    }
    return groups;
  }

  /** Returns the batches that the message carries. */
  public List<Bytes> batches() {
    return switch (message) {
      case Append append -> append.batches();
      case Page page -> page.batches();
      case PagePart part -> part.batches();
      case Supply supply -> supply.shipment().sentBatches();
      case Forwarded forwarded -> new Envelope(topic, forwarded.message()).batches();
      default -> List.of();
    };
  }

  /** Returns the encoding, without a length prefix. */
  public Bytes encode() {
    return ProtoBytes.encode(EnvelopeEncoder.toWire(this));
  }

  /** Returns the encoding with its length prefix. */
  public Bytes encodeDelimited() {
    return ProtoBytes.encodeDelimited(EnvelopeEncoder.toWire(this));
  }

  /** Decodes a message. Returns null for a kind that a later release has added. */
  public static @Nullable Envelope decode(Bytes encoded) throws MalformedException {
    Wire.Envelope wire = parse(encoded);
    DurableMessage message = messageOf(wire, encoded);
    if (message != null && !wire.getForwardedFor().isEmpty()) {
      message = new Forwarded(ValueDecoder.peer(wire.getForwardedFor()), message);
    }
    return message == null ? null : new Envelope(wire.getTopic(), message);
  }

  private static @Nullable DurableMessage messageOf(Wire.Envelope wire, Bytes encoded)
      throws MalformedException {
    var values = new ValueDecoder(wire.getTopic());
    long client = wire.getClient();
    long request = number(wire.getRequest());
    long version = number(wire.getVersion());
    return switch (wire.getBodyCase()) {
      case DESCRIBE -> new Describe(client, wire.getDescribe().getSentMs(), version);
      case MANAGE -> new Manage(client, request, CatalogueRequest.fromWire(wire.getManage()));
      case MANAGED -> new Managed(client, request, CatalogueReply.fromWire(wire.getManaged()));
      case PULSE -> new Announce(Pulse.fromWire(wire.getPulse()));
      case PULL -> {
        Wire.Pull body = wire.getPull();
        yield new Pull(
            request,
            body.getSite(),
            body.getContinues(),
            OriginVector.fromWire(body.getHeld()),
            body.getForwardedList(),
            number(body.getLimit()),
            body.getSharedId(),
            body.getSitesList(),
            body.getParks(),
            body.getReadsOrder());
      }
      case NUDGE -> new DurableMessage.Nudge(client);
      case TERM_CHECK ->
          new DurableMessage.TermCheck(
              request, wire.getTermCheck().getTerm(), wire.getTermCheck().getReplica());
      case TERM_CONFIRMED -> new DurableMessage.TermConfirmed(request);
      case IDLE_CHECK -> new DurableMessage.IdleCheck();
      case IDLE_REPORT ->
          new DurableMessage.IdleReport(
              wire.getIdleReport().getEpoch(), wire.getIdleReport().getChangedList());
      case SUPPLY -> {
        Wire.Supply body = wire.getSupply();
        yield new Supply(
            request,
            number(body.getNumber()),
            Shipment.fromWire(body, batchesOf(encoded)),
            body.hasInventory() ? Shipment.Inventory.fromWire(body.getInventory()) : null,
            refusalOf(wire));
      }
      case DESCRIPTION -> {
        Wire.Description body = wire.getDescription();
        yield new Description(
            client,
            body.getSentMs(),
            body.hasManifest() ? ValueDecoder.manifest(body.getManifest()) : null,
            number(body.getClockMs()),
            storeOf(wire),
            refusalOf(wire),
            body.hasEnforcement() ? Enforcement.fromWire(body.getEnforcement()) : null,
            body.hasLeader() ? Leadership.fromWire(body.getLeader()) : null,
            body.getAwaitedSitesList());
      }
      case APPEND ->
          new Append(
              epoch(wire.getAppend().getEpoch()),
              number(wire.getAppend().getStable()),
              batchesOf(encoded));
      case ACK ->
          new Ack(
              epoch(wire.getAck().getEpoch()),
              version,
              storeOf(wire),
              ValueDecoder.ranges(wire.getAck().getEventsList()),
              refusalOf(wire),
              each(wire.getAck().getReceiptsList(), Receipt::fromWire));
      case READ -> {
        Wire.Read body = wire.getRead();

        yield new Read(
            client,
            request,
            version,
            body.getReplica(),
            new Cursor(body.getIncarnation(), number(body.getChange())),
            each(body.getWantsList(), values::want),
            number(body.getWaitMs()),
            body.getExtraBytes(),
            body.getSkipsRemoved());
      }
      case PAGE ->
          new Page(
              client,
              request,
              changesOf(wire, values),
              batchesOf(encoded),
              wire.getPage().getTruncated());
      case PAGE_PART -> new PagePart(client, request, batchesOf(encoded));
      case LOCATE -> {
        Wire.Locate body = wire.getLocate();
        var start = new StartPoint(number(body.getTimeMs()), number(body.getOffset()));
        yield new Locate(client, request, body.getName(), start);
      }
      case LOCATED -> {
        Wire.Located body = wire.getLocated();
        yield new Located(
            client,
            request,
            version,
            body.hasDefinition() ? values.definition(body.getDefinition()) : null,
            values.position(body.getPositionList()));
      }
      case GET_ROW -> {
        Wire.GetRow body = wire.getGetRow();
        yield new DurableMessage.GetRow(
            client,
            request,
            body.getKey(),
            body.hasAfter() ? EventVersion.fromWire(body.getAfter()) : null);
      }
      case FOUND_ROW -> {
        Wire.FoundRow body = wire.getFoundRow();
        var table =
            new DurableMessage.TableExtent(
                body.getTopicId(),
                number(body.getFirstOffset()),
                body.hasEnd() ? values.event(body.getEnd()) : null,
                number(body.getKeys()),
                number(body.getBytes()),
                number(body.getClockMs()),
                body.getSite());
        yield new DurableMessage.FoundRow(
            client, request, table, body.hasRow() ? TableRow.fromWire(body.getRow()) : null);
      }
      case DEFINE -> new Define(client, request, values.definition(wire.getDefine()));
      case DEFINED -> new Defined(client, request, version);
      case HEARTBEAT -> {
        Wire.Heartbeat body = wire.getHeartbeat();
        Progress progress = values.progress(body.getProgress());

        yield new Heartbeat(
            client,
            request,
            progress.name(),
            progress.generation(),
            body.getAvailable(),
            body.getReading(),
            each(body.getClaimsList(), ValueDecoder::claim),
            progress.offsets(),
            body.hasRole() ? body.getRole() : null,
            progress.failures(),
            ValueDecoder.load(body.getLoad()),
            body.getSubjectsTag());
      }
      case GRANT -> {
        Wire.Grant body = wire.getGrant();
        var leases =
            new Leases(
                body.getGranted(),
                body.getOutbid(),
                number(body.getHighestToken()),
                List.copyOf(body.getMembersList()));
        yield new Grant(
            client,
            request,
            version,
            number(body.getHorizonMs()),
            body.hasDefinition() ? values.definition(body.getDefinition()) : null,
            values.progress(body.getProgress()),
            leases,
            Refusal.fromCode(body.getCommitRefusal()),
            body.hasOtherRole() ? body.getOtherRole() : null);
      }
      case QUIESCE -> {
        Wire.Quiesce body = wire.getQuiesce();
        yield new Quiesce(
            client,
            request,
            version,
            body.getName(),
            new Cursor(body.getIncarnation(), number(body.getChange())));
      }
      case QUIESCED -> new Quiesced(client, request);
      case RENEW -> new Renew(client, request, wire.getRenew().getMembersList());
      case RENEWED -> new Renewed(client, request, wire.getRenewed().getMembersList());
      case REFUSED ->
          new Refused(
              client, request, Objects.requireNonNullElse(refusalOf(wire), Refusal.UNKNOWN));
      case INSPECT -> new Inspect(client, wire.getInspect());
      case INTERVENE -> {
        Wire.Intervene body = wire.getIntervene();
        EventRef skip = body.hasSkip() ? values.event(body.getSkip()) : null;
        List<FailureState.Retry> retries = each(body.getRetriesList(), values::retry);
        yield new DurableMessage.Intervene(
            client,
            request,
            body.getName(),
            body.getApplies() || body.getDiscards(),
            skip,
            retries,
            body.getDiscards());
      }
      case INTERVENED ->
          new DurableMessage.Intervened(
              client,
              request,
              version,
              each(wire.getIntervened().getStatesList(), InterventionState::fromCode));
      case REPORT ->
          new Report(
              client, new KeeperStatus(version, refusalOf(wire), values.report(wire.getReport())));
      case BODY_NOT_SET -> null;
    };
  }

  /** Parses without copying the batches. */
  private static Wire.Envelope parse(Bytes encoded) throws MalformedException {
    EnvelopeLimits.ENVELOPE.check(encoded);
    CodedInputStream in = ProtoBytes.toByteString(encoded).newCodedInput();
    in.enableAliasing(true);
    try {
      return Wire.Envelope.parser().parseFrom(in);
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedException("not a message of type Envelope: " + e.getMessage(), e);
    }
  }

  private static Changes changesOf(Wire.Envelope wire, ValueDecoder values)
      throws MalformedException {
    Wire.Page page = wire.getPage();
    Wire.ReplicaChanges extra = page.getReplica();
    ReplicaChanges replica =
        page.hasReplica()
            ? new ReplicaChanges(
                extra.hasManifest() ? ValueDecoder.manifest(extra.getManifest()) : null,
                storeOf(wire),
                number(extra.getProposalMs()),
                each(extra.getDefinitionsList(), values::definition),
                each(extra.getProgressList(), values::progress),
                each(extra.getRemovalsList(), part -> Removals.fromWire(part, values)))
            : null;
    return new Changes(
        new Cursor(page.getIncarnation(), number(page.getChange())),
        page.getComplete(),
        number(page.getHorizonMs()),
        each(page.getStreamsList(), values::streamState),
        replica);
  }

  /**
   * Returns the batches of a parsed message. Small ones are copied, so that they do not retain it.
   */
  private static List<Bytes> batchesOf(Bytes encoded) throws MalformedException {
    List<Bytes> batches = batchSlicesOf(encoded);
    batches.replaceAll(
        batch ->
            batch.size() < encoded.array().length / MAX_RETENTION_RATIO ? batch.compact() : batch);
    return batches;
  }

  /**
   * Cuts a local encoding into consecutive parts, of which none has the batches of more than one
   * publisher's stream.
   */
  public static List<Bytes> splitBetweenPublishers(Bytes encoded) {
    List<Bytes> parts = new ArrayList<>();
    int start = 0;
    try {
      int end = 0;
      StreamId previous = null;
      for (Bytes batch : batchSlicesOf(encoded)) {
        StreamId stream = publisherOf(batch);
        if (end > 0 && (stream == null || !stream.equals(previous))) {
          parts.add(encoded.slice(start, end));
          start = end;
        }
        previous = stream;
        end = batch.offset() - encoded.offset() + batch.size();
      }
    } catch (MalformedException e) {
      throw new IllegalArgumentException("not the encoding of an envelope", e);
    }
    parts.add(encoded.slice(start));
    return parts;
  }

  /** Returns null if the batch cannot be decoded, as when a later release has stored it. */
  private static @Nullable StreamId publisherOf(Bytes batch) {
    try {
      return GossipMessage.decodeBatch(KeptBatch.signedPartOf(batch)).batch().stream();
    } catch (MalformedException e) {
      return null;
    }
  }

  private static List<Bytes> batchSlicesOf(Bytes encoded) throws MalformedException {
    List<Bytes> batches = new ArrayList<>();
    var in = CodedInputStream.newInstance(encoded.array(), encoded.offset(), encoded.size());
    try {
      for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
        if (tag == BATCH_TAG) {
          int size = in.readRawVarint32();
          batches.add(encoded.slice(in.getTotalBytesRead(), in.getTotalBytesRead() + size));
          in.skipRawBytes(size);
        } else {
          in.skipField(tag);
        }
      }
    } catch (IOException e) {
      throw new MalformedException("not a message of type Envelope: " + Causes.describe(e), e);
    }
    return batches;
  }

  private static @Nullable Refusal refusalOf(Wire.Envelope wire) {
    Refusal specific = Refusal.fromCode(wire.getSpecificRefusal());
    return specific == null || specific == Refusal.UNKNOWN
        ? Refusal.fromCode(wire.getRefusal())
        : specific;
  }

  private static Bytes storeOf(Wire.Envelope wire) {
    return ProtoBytes.fromByteString(wire.getStore());
  }

  private static Bytes epoch(ByteString wire) throws MalformedException {
    if (wire.size() != StreamId.EPOCH_BYTES) {
      throw new MalformedException("an epoch has " + wire.size() + " bytes");
    }
    return ProtoBytes.fromByteString(wire);
  }
}
