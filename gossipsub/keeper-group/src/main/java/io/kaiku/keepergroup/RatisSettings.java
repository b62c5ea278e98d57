package io.kaiku.keepergroup;

import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/**
 * The configuration of Ratis. A follower checks for silence once per random election timeout, so it
 * notices a lost leader within two of them. A leader sends heartbeats twice per minimum timeout.
 */
record RatisSettings(long minTimeoutMs, long maxTimeoutMs, int segmentBytes) {
  /** The system property is no setting. It lets the soak tell the open segment from a leak. */
  static final RatisSettings DEFAULT =
      new RatisSettings(
          800, 1_300, Integer.getInteger("io.kaiku.keepergroup.segmentBytes", 8 << 20));

  /** The most bytes of entries in a request that a follower accepts. */
  static final int APPEND_BYTES = 4 << 20;

  static final int APPEND_ENTRIES = 4_096;

  RaftProperties properties(Path storage, boolean isAlone) {
    var properties =
        new RaftProperties() {
          // Ratis would split the path at commas.
          @Override
          public List<File> getFiles(String key, List<File> fallback) {
            return key.equals(RaftServerConfigKeys.STORAGE_DIR_KEY)
                ? List.of(storage.toFile())
                : super.getFiles(key, fallback);
          }
        };
    properties.set(RaftConfigKeys.Rpc.TYPE_KEY, OutboundRpc.Type.class.getName());

    // One voter promotes two listeners at once. InboundRpc lets them vote before they know of it.
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(properties, true);
    configureTimes(properties, isAlone);
    configureLog(properties);
    return properties;
  }

  private void configureTimes(RaftProperties properties, boolean isAlone) {
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(minTimeoutMs));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(maxTimeoutMs));
    if (isAlone) {
      RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(20));
      RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(40));
    }
    // A leader that has lost its majority may have the only log that can win the next election.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, millis(2_000));
    // By default, a pause of the process for a minute closes the server.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(365, TimeUnit.DAYS));
    // A new member is silent while it restarts from a snapshot.
    RaftServerConfigKeys.setStagingTimeout(properties, millis(8_000));
    RaftServerConfigKeys.setStagingCatchupGap(properties, 256);
    // No proposal is repeated under the same ID, so this cache only costs memory.
    RaftServerConfigKeys.RetryCache.setExpiryTime(properties, millis(1_000));
  }

  private void configureLog(RaftProperties properties) {
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(segmentBytes));
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 0);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf(APPEND_BYTES + 8));
    // Ratis writes zeros ahead. That speeds up small syncs, but a larger preallocation would double
    // the cost of large ones.
    RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf(128 << 10));
    // An entry for each commit would double the syncs. Heartbeats and the watermark replace it.
    RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
    // InboundRpc orders the requests instead, without passing them through two thread pools.
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(
        properties, SizeInBytes.valueOf(APPEND_BYTES));

    RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(
        properties, SizeInBytes.valueOf(500 << 10));
  }

  private static TimeDuration millis(long value) {
    return TimeDuration.valueOf(value, TimeUnit.MILLISECONDS);
  }
}
