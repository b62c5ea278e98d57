package io.kaiku.nat.border.core;

import io.kaiku.kernel.id.PeerId;
import java.util.List;

/**
 * What a peer knows about border nodes, for reports.
 *
 * @param site the site whose border nodes the peer uses, or empty if it uses none
 * @param isBorder whether the peer is a border node itself
 * @param links for a border node, all other border nodes that it knows, and otherwise those of its
 *     site
 * @param paths the best path to each other site that border nodes can reach, sorted by site
 * @param circuits the number of circuits that the peer is forwarding
 */
public record BorderStatus(
    String site, boolean isBorder, List<Link> links, List<SitePath> paths, int circuits) {

  /** The status of a peer in a network without border nodes. */
  public static final BorderStatus NONE = new BorderStatus("", false, List.of(), List.of(), 0);

  /**
   * The direct connection to a border node.
   *
   * @param isUp false if that border node is not connected directly
   */
  public record Link(PeerId border, String site, boolean isUp) {}

  /**
   * A path to another site.
   *
   * @param via the third sites that the path crosses, in order; empty for a direct link
   */
  public record SitePath(String site, List<String> via) {}
}
