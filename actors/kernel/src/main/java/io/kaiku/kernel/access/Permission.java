package io.kaiku.kernel.access;

import io.kaiku.kernel.text.Printable;

/**
 * A right together with what it is needed for.
 *
 * @param target the name of a topic or a service, {@link #ALL}, or empty if a grant for any target
 *     is sufficient
 * @param subscription for {@link Right#CONSUME}, the name of a subscription or a queue group, or
 *     empty if a grant for any of them is sufficient
 */
public record Permission(Right right, String target, String subscription, Use use) {
  /** What is to be done with a subscription. */
  public enum Use {
    /** At most to consume it. */
    ORDINARY,
    /** To create it, or to skip or retry its events. */
    DEFINE,
    /** To reset or delete it, which a grant for all subscriptions does not cover. */
    DESTROY
  }

  /** The target that only a grant for all names covers. */
  public static final String ALL = "*";

  /** Begins the name of a subscription that each of its consumers may delete. */
  public static final String EPHEMERAL_PREFIX = "ephemeral.";

  /** Creates a permission that names no subscription. */
  public Permission(Right right, String target) {
    this(right, target, "");
  }

  /** Creates a permission that changes no subscription. */
  public Permission(Right right, String target, String subscription) {
    this(right, target, subscription, Use.ORDINARY);
  }

  /** Returns the permission to use a subscription or a queue group. */
  public static Permission consume(String topic, String subscription) {
    return new Permission(Right.CONSUME, topic, subscription);
  }

  /** Returns the permission to create a subscription, or to skip or retry its events. */
  public static Permission define(String topic, String subscription) {
    return new Permission(Right.CONSUME, topic, subscription, Use.DEFINE);
  }

  /** Returns the permission to reset or delete a subscription. */
  public static Permission destroy(String topic, String subscription) {
    return subscription.startsWith(EPHEMERAL_PREFIX)
        ? define(topic, subscription)
        : new Permission(Right.CONSUME, topic, subscription, Use.DESTROY);
  }

  /**
   * Returns the permission in the syntax of a policy, such as {@code consume orders as billing}.
   */
  @Override
  public String toString() {
    return right.keyword()
        + " "
        + (target.isEmpty() ? "any topic" : quote(target))
        + (subscription.isEmpty() ? "" : " as " + quote(subscription));
  }

  private static String quote(String name) {
    String text = Printable.replaceControls(name, '?');
    return text.equals("as")
            || text.chars().anyMatch(PolicyLine::endsWord)
            || TermSyntax.problemOf(text) != null
        ? '"' + text + '"'
        : text;
  }
}
