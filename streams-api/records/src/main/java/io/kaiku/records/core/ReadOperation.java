package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Merges the replicas of a record, reports the result, and then repairs the servers that are
 * behind.
 *
 * <p>Each server sends the versions of all its slots, and one page of entries. The pages start at
 * different offsets, so that together they cover even a full record in one round. A further round
 * is needed only if a server has listed a version that no page contained.
 */
final class ReadOperation extends RecordOperation {
  /** The limit on the rounds of reading. A full record on a single server needs seven. */
  static final int MAX_ROUNDS = 8;

  private final SlotMap merged;

  /** The versions that each server has listed. */
  private final Map<PeerId, List<SlotVersion>> listed = new LinkedHashMap<>();

  /** The entries that are yet to be sent to each server that is behind. */
  private final Map<PeerId, List<SignedEntry>> repairs = new LinkedHashMap<>();

  /** The versions that the requests of this round have listed. */
  private List<SlotVersion> have = List.of();

  private boolean isRepairing;

  /**
   * Creates the operation.
   *
   * @param known the entries that the local peer has; the operation merges into it
   */
  ReadOperation(long requestId, RecordKey key, SlotMap known, SignedEntry.Verifier verifier) {
    super(requestId, key, verifier);
    this.merged = known;
  }

  @Override
  void start(List<PeerId> servers, Effects effects) {
    merged.expire(effects.nowMs());
    have = merged.versions();
    Map<PeerId, RecordMessage> requests = new LinkedHashMap<>();
    for (PeerId server : servers) {
      int offset = requests.size() * SlotMap.SLOTS / servers.size();
      requests.put(server, new RecordMessage.Get(key.hash(), have, offset));
    }
    startRound(requests, effects);
  }

  @Override
  ServerOutcome evaluate(PeerId server, Response response, Effects effects)
      throws MalformedException {
    if (isRepairing || response.outcome() != ServerOutcome.OK) {
      return response.outcome();
    }
    int usefulBytes = mergePage(response.entries(), effects.nowMs());
    List<SlotVersion> versions =
        response.versions().stream().filter(version -> version.isLive(effects.nowMs())).toList();
    // Without this rule, a server could cause further rounds by listing entries that do not exist.
    if (!Pages.isFull(usefulBytes) && versions.stream().anyMatch(merged::lacks)) {
      throw new MalformedException("the server has listed an entry that it does not send");
    }
    listed.put(server, versions);
    return ServerOutcome.OK;
  }

  /** Returns the size of the page without repeated slots and entries that were not requested. */
  private int mergePage(List<Bytes> page, long nowMs) throws MalformedException {
    var requested = new SlotVersion[SlotMap.SLOTS];
    have.forEach(version -> requested[version.slot()] = version);
    var seen = new BitSet();
    int bytes = 0;
    for (Bytes encoded : page) {
      SignedEntry entry = verify(encoded);
      int slot = entry.version().slot();
      if (!seen.get(slot) && entry.version().supersedes(requested[slot])) {
        seen.set(slot);
        bytes += encoded.size();
      }
      if (entry.version().isLive(nowMs)) {
        merged.merge(entry);
      }
    }
    return bytes;
  }

  @Override
  void onRoundEnd(Effects effects) {
    if (isRepairing) {
      repair(effects);
      return;
    }
    List<PeerId> valid = tally.serversWith(ServerOutcome.OK);
    List<PeerId> ahead = valid.stream().filter(server -> isAhead(server, effects)).toList();
    if (!ahead.isEmpty() && round() < MAX_ROUNDS) {
      start(ahead, effects);
      return;
    }
    ahead.forEach(server -> tally.set(server, ServerOutcome.INVALID));
    int responses = tally.count(ServerOutcome.OK);
    if (responses == 0) {
      abort(tally.describe(), tally.remedy(), effects);
      return;
    }
    merged.expire(effects.nowMs());
    if (requestId != BACKGROUND) {
      effects.count(Metric.READ_OK);
      effects.emit(
          new RecordEvent.ReadDone(requestId, merged.entries(), responses, tally.servers()));
    }
    isRepairing = true;
    listed.forEach((server, versions) -> repairs.put(server, merged.newerThan(versions)));
    repair(effects);
  }

  private boolean isAhead(PeerId server, Effects effects) {
    return listed.getOrDefault(server, List.of()).stream()
        .anyMatch(version -> !version.isExpired(effects.nowMs()) && merged.lacks(version));
  }

  /** Sends the next page to each server that is behind and has acknowledged the previous one. */
  private void repair(Effects effects) {
    Map<PeerId, RecordMessage> requests = new LinkedHashMap<>();
    for (PeerId server : tally.serversWith(ServerOutcome.OK)) {
      List<SignedEntry> missing = repairs.getOrDefault(server, List.of());
      if (!missing.isEmpty()) {
        List<Bytes> page = Pages.of(missing, 0);
        repairs.put(server, missing.subList(page.size(), missing.size()));
        requests.put(server, new RecordMessage.Repair(page));
        effects.emit(new RecordEvent.Counted(Metric.ENTRY_REPAIRED, page.size()));
      }
    }
    startRound(requests, effects);
  }

  @Override
  void abort(String problem, String remedy, Effects effects) {
    if (requestId != BACKGROUND) {
      effects.count(Metric.READ_FAILED);
      effects.emit(
          new RecordEvent.Failed(requestId, "cannot read " + key + ": " + problem, remedy, false));
    }
  }
}
