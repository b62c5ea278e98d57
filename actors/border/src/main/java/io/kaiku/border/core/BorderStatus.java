package io.kaiku.border.core;

import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a peer knows about border nodes, for reports.
 *
 * @param site the site whose border nodes the peer uses, or empty if it uses none
 * @param isBorder whether the peer is a border node itself
 * @param links the border nodes to which the peer is connected directly, or was within the last ten
 *     minutes. A service keeps links only to those of its own site
 * @param paths the best path to each other site that border nodes can reach, sorted by site
 * @param circuits the number of circuits that the peer is forwarding
 * @param dedicatedPaths the number of dedicated paths that begin, end or pass at the peer
 */
public record BorderStatus(
    String site,
    boolean isBorder,
    List<Link> links,
    List<SitePath> paths,
    int circuits,
    int dedicatedPaths) {

  /** The status of a peer in a network without border nodes. */
  public static final BorderStatus NONE = new BorderStatus("", false, List.of(), List.of(), 0, 0);

  /** Returns the status that a view of the router describes. */
  public static BorderStatus of(BorderRouter.View view, int circuits, int dedicatedPaths) {
    Hop self = view.table().self();
    List<SitePath> paths = new ArrayList<>();
    for (List<List<Hop>> routes : view.table().routes().values()) {
      routes.stream()
          .map(hops -> Stream.concat(Stream.of(self), hops.stream()).toList())
          .min(Comparator.comparingInt(Hop::cost))
          .map(hops -> hops.stream().map(Hop::site).distinct().toList())
          .filter(sites -> !routes.getFirst().getLast().site().equals(self.site()))
          .ifPresent(
              sites ->
                  paths.add(new SitePath(sites.getLast(), sites.subList(1, sites.size() - 1))));
    }
    boolean isBorder = view.table().role() != RouteTable.Role.SERVICE;
    return new BorderStatus(
        self.site(), isBorder, view.links(), List.copyOf(paths), circuits, dedicatedPaths);
  }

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
