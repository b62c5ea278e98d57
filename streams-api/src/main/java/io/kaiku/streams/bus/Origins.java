package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.streams.KaikuException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The sites whose events a subscription of a {@linkplain TopicDefinition#withSites replicated
 * topic} handles. Each site has its own subscriptions, so a service that runs in two sites must say
 * whether both handle an event. Immutable.
 *
 * <pre>{@code
 * orders.consumer("billing").origins(Origins.ownSite()).start(this::bill);
 * orders.consumer("search").origins(Origins.allSites()).start(this::index);
 * }</pre>
 */
public final class Origins {
  final OriginFilter filter;

  Origins(OriginFilter filter) {
    this.filter = filter;
  }

  /** Returns the choice for a cache or an index, of which each site has its own. */
  public static Origins allSites() {
    return new Origins(OriginFilter.ALL);
  }

  /**
   * Returns the choice for work that must happen once, such as billing. Each event is handled in
   * the site in which it was published.
   */
  public static Origins ownSite() {
    return new Origins(OriginFilter.OWN);
  }

  /**
   * Returns the choice of one site by its name, with which another can take over from a lost one.
   *
   * @throws KaikuException.Misconfigured if no site can have this name
   */
  public static Origins site(String name) {
    return of(name, OriginFilter::of);
  }

  /**
   * Parses {@code all}, {@code own} or the name of a site. The prefix {@code site:} marks a name as
   * such.
   *
   * @throws KaikuException.Misconfigured if the text is none of these
   */
  public static Origins parse(String text) {
    return of(text.strip(), OriginFilter::parse);
  }

  private static Origins of(String text, Function<String, OriginFilter> parser) {
    try {
      return new Origins(parser.apply(text));
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(
          "origins",
          "the origins cannot be '" + text + "', because " + e.getMessage(),
          "use all, own or the name of a site",
          e);
    }
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Origins that && filter.equals(that.filter);
  }

  @Override
  public int hashCode() {
    return filter.hashCode();
  }

  /** Returns the form that {@link #parse} accepts. */
  @Override
  public String toString() {
    return filter.text();
  }
}
