package io.kaiku.durable.core.rpc;

import static io.kaiku.durable.core.rpc.ValueEncoder.setOptional;
import static io.kaiku.kernel.proto.ProtoBytes.toByteString;

import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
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
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Converts an {@link Envelope} to its Protocol Buffers form. */
final class EnvelopeEncoder {
  private EnvelopeEncoder() {}

  static Wire.Envelope toWire(Envelope envelope) {
    var wire = Wire.Envelope.newBuilder().setTopic(envelope.topic());
    envelope.batches().forEach(batch -> wire.addBatches(toByteString(batch)));
    if (envelope.message() instanceof DurableMessage.Addressed message) {
      wire.setClient(message.client()).setRequest(message.request());
    }
    var filled =
        switch (envelope.message()) {
          case Forwarded(PeerId client, DurableMessage inner) ->
              toWire(new Envelope(envelope.topic(), inner)).toBuilder()
                  .setForwardedFor(ValueEncoder.peer(client));
          case Manage request -> wire.setManage(request.body().toWire());
          case Managed response -> wire.setManaged(response.body().toWire());
          case Announce(Pulse pulse) -> wire.setPulse(pulse.toWire());
          case Describe request ->
              wire.setExtended(true)
                  .setKnowsSites(true)
                  .setVersion(request.version())
                  .setDescribe(Wire.Describe.newBuilder().setSentMs(request.sentMs()));
          case Pull request ->
              wire.setPull(
                  Wire.Pull.newBuilder()
                      .setSite(request.site())
                      .setContinues(request.continues())
                      .setHeld(request.held().toWire())
                      .addAllForwarded(request.forwarded())
                      .setLimit(request.limit())
                      .setSharedId(request.sharedId())
                      .addAllSites(request.sites())
                      .setParks(request.parks())
                      .setReadsOrder(request.readsOrder()));
          case DurableMessage.TermCheck check ->
              wire.setTermCheck(
                  Wire.TermCheck.newBuilder().setTerm(check.term()).setReplica(check.replica()));
          case DurableMessage.TermConfirmed confirmed -> wire.setTermConfirmed(true);
          case DurableMessage.IdleCheck() -> wire.setIdleCheck(true);
          case DurableMessage.IdleReport(long epoch, List<Long> changed) ->
              wire.setIdleReport(
                  Wire.IdleReport.newBuilder().setEpoch(epoch).addAllChanged(changed));
          case Supply response -> {
            Wire.Supply.Builder body = response.shipment().toWire().setNumber(response.number());
            setOptional(response.inventory(), Shipment.Inventory::toWire, body::setInventory);
            yield withRefusal(wire, response.refusal()).setSupply(body);
          }
          case Description response -> encode(response, wire);
          case Append request ->
              wire.setExtended(true)
                  .setAppend(
                      Wire.Append.newBuilder()
                          .setEpoch(toByteString(request.epoch()))
                          .setStable(request.stable()));
          case Ack response ->
              withRefusal(wire, response.refusal())
                  .setVersion(response.version())
                  .setStore(toByteString(response.store()))
                  .setAck(
                      Wire.Ack.newBuilder()
                          .setEpoch(toByteString(response.epoch()))
                          .addAllReceipts(
                              response.receipts().stream().map(Receipt::toWire).toList())
                          .addAllEvents(ValueEncoder.ranges(response.events())));
          case Read request -> encode(request, wire);
          case Page response -> encode(response, wire);
          case PagePart response -> wire.setPagePart(true);
          case Locate request ->
              wire.setLocate(
                  Wire.Locate.newBuilder()
                      .setName(request.name())
                      .setTimeMs(request.start().timeMs())
                      .setOffset(request.start().offset()));
          case Located response -> encode(response, wire);
          case DurableMessage.GetRow request -> {
            var body = Wire.GetRow.newBuilder().setKey(request.key());
            setOptional(request.after(), EventVersion::toWire, body::setAfter);
            yield wire.setGetRow(body);
          }
          case DurableMessage.FoundRow response -> encode(response, wire);
          case Define request -> wire.setDefine(ValueEncoder.definition(request.definition()));
          case Defined response -> wire.setVersion(response.version()).setDefined(true);
          case Heartbeat request -> encode(request, wire);
          case Grant response -> encode(response, wire);
          case Quiesce request ->
              wire.setVersion(request.version())
                  .setQuiesce(
                      Wire.Quiesce.newBuilder()
                          .setName(request.name())
                          .setIncarnation(request.cursor().incarnation())
                          .setChange(request.cursor().change()));
          case Quiesced response -> wire.setQuiesced(true);
          case DurableMessage.Nudge nudge -> wire.setNudge(true);
          case Renew request ->
              wire.setRenew(Wire.Members.newBuilder().addAllMembers(request.members()));
          case Renewed response ->
              wire.setRenewed(Wire.Members.newBuilder().addAllMembers(response.declined()));
          case Inspect request -> wire.setExtended(true).setInspect(request.givesUp());
          case DurableMessage.Intervene request -> {
            var body =
                Wire.Intervene.newBuilder()
                    .setName(request.name())
                    .setApplies(request.applies() && !request.discards())
                    .setDiscards(request.discards());
            setOptional(request.skip(), ValueEncoder::event, body::setSkip);
            request.retries().forEach(retry -> body.addRetries(ValueEncoder.retry(retry)));
            yield wire.setIntervene(body);
          }
          case DurableMessage.Intervened response -> {
            var body = Wire.Intervened.newBuilder();
            response.states().forEach(state -> body.addStates(state.code));
            yield wire.setVersion(response.version()).setIntervened(body);
          }
          case Report response ->
              withRefusal(wire, response.status().refusal())
                  .setVersion(response.status().version())
                  .setReport(response.status().report());
          case Refused response -> withRefusal(wire, response.refusal()).setRefused(true);
        };
    return filled.build();
  }

  private static Wire.Envelope.Builder encode(Description response, Wire.Envelope.Builder wire) {
    var body =
        Wire.Description.newBuilder()
            .setSentMs(response.sentMs())
            .setClockMs(response.clockMs())
            .addAllAwaitedSites(response.awaitedSites());
    setOptional(response.manifest(), ValueEncoder::manifest, body::setManifest);
    setOptional(response.leader(), Leadership::toWire, body::setLeader);
    setOptional(response.enforcement(), Enforcement::toWire, body::setEnforcement);
    return withRefusal(wire, response.refusal())
        .setStore(toByteString(response.store()))
        .setDescription(body);
  }

  private static Wire.Envelope.Builder encode(Read request, Wire.Envelope.Builder wire) {
    var body =
        Wire.Read.newBuilder()
            .setReplica(request.replica())
            .setIncarnation(request.cursor().incarnation())
            .setChange(request.cursor().change())
            .setWaitMs(request.waitMs())
            .setExtraBytes(request.extraBytes())
            .setSkipsRemoved(request.skipsRemoved());
    for (Want want : request.wants()) {
      body.addWants(
          Wire.Want.newBuilder()
              .setStream(ValueEncoder.stream(want.stream()))
              .setFirst(want.first())
              .setLast(want.last()));
    }
    return wire.setVersion(request.version()).setExtended(true).setKnowsSites(true).setRead(body);
  }

  private static Wire.Envelope.Builder encode(Page response, Wire.Envelope.Builder wire) {
    Changes changes = response.changes();
    var body =
        Wire.Page.newBuilder()
            .setIncarnation(changes.cursor().incarnation())
            .setChange(changes.cursor().change())
            .setComplete(changes.complete())
            .setTruncated(response.truncated())
            .setHorizonMs(changes.horizonMs());
    changes.streams().forEach(state -> body.addStreams(ValueEncoder.streamState(state)));
    ReplicaChanges replica = changes.replica();
    if (replica != null) {
      var extra = Wire.ReplicaChanges.newBuilder().setProposalMs(replica.proposalMs());
      setOptional(replica.manifest(), ValueEncoder::manifest, extra::setManifest);
      replica.definitions().forEach(one -> extra.addDefinitions(ValueEncoder.definition(one)));
      replica.progress().forEach(progress -> extra.addProgress(ValueEncoder.progress(progress)));
      replica.removals().forEach(part -> extra.addRemovals(part.toWire()));
      body.setReplica(extra);
      wire.setStore(toByteString(replica.store()));
    }
    return wire.setPage(body);
  }

  private static Wire.Envelope.Builder encode(
      DurableMessage.FoundRow response, Wire.Envelope.Builder wire) {
    DurableMessage.TableExtent table = response.table();
    var body =
        Wire.FoundRow.newBuilder()
            .setTopicId(table.topicId())
            .setFirstOffset(table.firstOffset())
            .setKeys(table.keys())
            .setBytes(table.bytes())
            .setClockMs(table.clockMs())
            .setSite(table.site());
    setOptional(table.end(), ValueEncoder::event, body::setEnd);
    setOptional(response.row(), TableRow::toWire, body::setRow);
    return wire.setFoundRow(body);
  }

  private static Wire.Envelope.Builder encode(Located response, Wire.Envelope.Builder wire) {
    var body = Wire.Located.newBuilder().addAllPosition(ValueEncoder.position(response.position()));
    setOptional(response.definition(), ValueEncoder::definition, body::setDefinition);
    return wire.setVersion(response.version()).setLocated(body);
  }

  private static Wire.Envelope.Builder encode(Heartbeat request, Wire.Envelope.Builder wire) {
    var progress =
        new Progress(
            request.name(), request.generation(), 0, request.offsets(), request.failures());
    var body =
        Wire.Heartbeat.newBuilder()
            .setAvailable(request.available())
            .setReading(request.reading())
            .setSubjectsTag(request.subjectsTag())
            .setLoad(ValueEncoder.load(request.load()))
            .setProgress(ValueEncoder.progress(progress));
    for (Claim claim : request.claims()) {
      body.addClaims(
          Wire.Claim.newBuilder()
              .setBuckets(claim.buckets())
              .setToken(claim.token())
              .setRenewal(claim.renewal()));
    }
    if (request.role() != null) {
      body.setRole(request.role());
    }
    return wire.setHeartbeat(body);
  }

  private static Wire.Envelope.Builder encode(Grant response, Wire.Envelope.Builder wire) {
    Leases leases = response.leases();
    var body =
        Wire.Grant.newBuilder()
            .setHorizonMs(response.horizonMs())
            .setProgress(ValueEncoder.progress(response.progress()))
            .setGranted(leases.granted())
            .setOutbid(leases.outbid())
            .setHighestToken(leases.highestToken())
            .addAllMembers(leases.members())
            .setCommitRefusal(Refusal.codeOf(response.commitRefusal()));
    if (response.otherRole() != null) {
      body.setOtherRole(response.otherRole());
    }
    setOptional(response.definition(), ValueEncoder::definition, body::setDefinition);
    return wire.setVersion(response.version()).setGrant(body);
  }

  private static Wire.Envelope.Builder withRefusal(
      Wire.Envelope.Builder wire, @Nullable Refusal refusal) {
    Refusal general = refusal == null ? null : refusal.general();
    return wire.setRefusal(Refusal.codeOf(general))
        .setSpecificRefusal(refusal == general ? 0 : Refusal.codeOf(refusal));
  }
}
