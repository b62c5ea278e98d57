package io.kaiku.overlay.core;

import io.kaiku.swarm.peers.PeerLabels;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link MemberStatus} that describes how the member reaches other data centres.
 *
 * @param border whether the member is a border node
 * @param circuits the number of circuits that it is forwarding
 * @param links its links to other border nodes, if it is one itself
 * @param paths the data centres that it reaches through border nodes
 * @param unreachable the data centres whose running peers it cannot dial
 */
public record SiteStatus(
    boolean border,
    long circuits,
    List<BorderLink> links,
    List<Path> paths,
    List<String> unreachable) {

  /** The status of a member in a flat network, and of a version that reports none. */
  public static final SiteStatus NONE = new SiteStatus(false, 0, List.of(), List.of(), List.of());

  private static final int MAX_LINKS = 64;
  private static final int MAX_DATA_CENTRES = 32;
  private static final int MAX_VIA = 4;

  /**
   * One end of a link between border nodes.
   *
   * @param dataCentre the data centre of the other end
   * @param bytes the bytes in both directions since the link came up
   */
  public record BorderLink(
      String peer, String dataCentre, boolean up, @Nullable Double rttMs, long bytes) {}

  /**
   * A path through border nodes.
   *
   * @param via the third data centres that it crosses, in order
   */
  public record Path(String dataCentre, List<String> via) {}

  /** Returns this status within the limits that {@link MemberStatus#sanitised} describes. */
  SiteStatus sanitised() {
    return new SiteStatus(
        border,
        MemberStatus.number(circuits),
        MemberStatus.truncate(links, MAX_LINKS, SiteStatus::sanitise),
        MemberStatus.truncate(paths, MAX_DATA_CENTRES, SiteStatus::sanitise),
        MemberStatus.truncate(unreachable, MAX_DATA_CENTRES, PeerLabels::clean));
  }

  private static BorderLink sanitise(BorderLink link) {
    Double rttMs = link.rttMs();
    return new BorderLink(
        PeerLabels.clean(link.peer()),
        PeerLabels.clean(link.dataCentre()),
        link.up(),
        rttMs == null ? null : MemberStatus.time(rttMs),
        MemberStatus.number(link.bytes()));
  }

  private static Path sanitise(Path path) {
    return new Path(
        PeerLabels.clean(path.dataCentre()),
        MemberStatus.truncate(path.via(), MAX_VIA, PeerLabels::clean));
  }
}
