package io.kaiku.durable.core.rpc;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The sites whose events a subscription of a replicated topic handles.
 *
 * @param text its form in a {@link Definition}
 */
public record OriginFilter(String text) {
  /** A subscription that has not chosen handles the events of its own site. */
  public static final OriginFilter UNSTATED = new OriginFilter("");

  public static final OriginFilter ALL = new OriginFilter("all");
  public static final OriginFilter OWN = new OriginFilter("own");

  private static final String NAMED = "site:";

  /** Returns the filter for the events of one site. */
  public static OriginFilter of(String site) {
    String objection = TopicSite.objectionTo(List.of(site));
    if (objection != null) {
      throw new IllegalArgumentException(objection);
    }
    return new OriginFilter(NAMED + site);
  }

  /** Parses {@code all}, {@code own}, or the name of a site, which may follow {@code site:}. */
  public static OriginFilter parse(String given) {
    var filter = new OriginFilter(given);
    if (filter.equals(ALL) || filter.equals(OWN)) {
      return filter;
    }
    return of(Objects.requireNonNullElse(filter.site(), given));
  }

  public boolean isStated() {
    return !text.isEmpty();
  }

  /**
   * Returns why a subscription with this filter cannot have a consumer that states another, or
   * null. The filter never changes, because a running consumer would pass over events that its
   * successor is meant to handle.
   */
  public @Nullable String objectionTo(OriginFilter wanted, String subscription) {
    return !wanted.isStated() || wanted.equals(isStated() ? this : OWN)
        ? null
        : "the subscription "
            + subscription
            + " handles the events of "
            + this
            + ", and not those of "
            + wanted
            + "; use the same origins, or another name";
  }

  /** Returns the site that it names, or null. */
  public @Nullable String site() {
    return text.startsWith(NAMED) ? text.substring(NAMED.length()) : null;
  }

  /** Returns whether a subscription in the site {@code home} handles the events of a site. */
  public boolean admits(String origin, String home) {
    return equals(ALL) || origin.equals(Objects.requireNonNullElse(site(), home));
  }

  @Override
  public String toString() {
    if (site() != null) {
      return "the site " + site();
    }
    return equals(ALL) ? "all sites" : "its own site";
  }
}
