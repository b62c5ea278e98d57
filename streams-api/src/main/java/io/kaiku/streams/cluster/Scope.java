package io.kaiku.streams.cluster;

import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Where there is one owner, and whose keepers decide it. All candidates must state the same. It is
 * required if the keepers are all in one named data centre, because another site could have its
 * own. Immutable.
 */
public final class Scope {
  private static final Scope NETWORK = new Scope("");
  private static final Scope EACH_SITE = new Scope(null);

  /** Null for the candidate's own. */
  private final @Nullable String site;

  private Scope(@Nullable String site) {
    this.site = site;
  }

  /**
   * Returns the default: one owner in a network whose only keepers have no data centre, or are one
   * group that spans several.
   */
  public static Scope network() {
    return NETWORK;
  }

  /**
   * Returns the scope with one owner in the network, which the keepers of one site decide. The
   * candidates of a site that is cut off from that one own nothing.
   */
  public static Scope decidedIn(String site) {
    String objection = TopicSite.objectionTo(List.of(site));
    if (objection != null) {
      throw new KaikuException.Misconfigured(
          "scope", "the site cannot be '" + site + "'", objection);
    }
    return new Scope(site);
  }

  /** Returns the scope with one owner in each data centre, which must have keepers of its own. */
  public static Scope eachSite() {
    return EACH_SITE;
  }

  /**
   * Returns the site whose keepers decide for a candidate, or an empty string for {@link #network}.
   */
  public String siteFor(String dataCentre) {
    if (site == null && dataCentre.isEmpty()) {
      throw new KaikuException.Misconfigured(
          "scope",
          "the scope is each site, but this peer is in no data centre",
          "give it one, or use another scope");
    }
    return site == null ? dataCentre : site;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Scope scope && Objects.equals(site, scope.site);
  }

  @Override
  public int hashCode() {
    return Objects.hashCode(site);
  }

  @Override
  public String toString() {
    return site == null ? "each site" : site.isEmpty() ? "the network" : "decided in " + site;
  }
}
