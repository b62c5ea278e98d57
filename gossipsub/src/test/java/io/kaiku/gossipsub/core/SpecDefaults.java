package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.GossipsubConfig.GossipParams;
import io.kaiku.gossipsub.core.GossipsubConfig.MeshParams;
import io.kaiku.gossipsub.core.GossipsubConfig.PeerLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.RouterLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.Timing;
import java.util.List;

/** The parameters that the specs recommend, with Kaiku's default limits. */
public final class SpecDefaults {
  static final MeshParams MESH = new MeshParams(6, 4, 12, 4, 2);
  static final GossipParams GOSSIP = new GossipParams(true, 6, 0.25, 5, 3, 1_024, 2, true);
  static final Timing TIMING = new Timing(1_000, 60_000, 120_000, 60_000, 10_000, 200);
  static final PeerLimits PEER = new PeerLimits(10_000, 512, 10, 5_000, 3);
  static final RouterLimits LIMITS =
      new RouterLimits(PEER, 16_384, 32L << 20, 64L << 20, 200_000, 32L << 20);

  static final GossipsubConfig REFERENCE = GossipsubSettings.load().router();
  public static final GossipsubConfig CONFIG = with(MESH, GOSSIP);

  /** A configuration without flood publishing. */
  static final GossipsubConfig MESH_ONLY =
      with(MESH, new GossipParams(false, 6, 0.25, 5, 3, 1_024, 2, true));

  private SpecDefaults() {}

  static GossipsubConfig with(MeshParams mesh, GossipParams gossip) {
    return new GossipsubConfig(
        mesh,
        gossip,
        TIMING,
        LIMITS,
        REFERENCE.topicDefaults(),
        REFERENCE.score(),
        "",
        List.of(),
        REFERENCE.ordering());
  }

  static GossipsubConfig with(RouterLimits limits, TopicConfig topics) {
    return new GossipsubConfig(
        MESH,
        GOSSIP,
        TIMING,
        limits,
        topics,
        REFERENCE.score(),
        "",
        List.of(),
        REFERENCE.ordering());
  }
}
