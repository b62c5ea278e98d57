package io.kaiku.kernel.access;

import io.kaiku.kernel.id.PeerId;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.Set;

/** A line of a policy that grants rights. It is not changed after parsing. */
final class Rule {
  final int line;
  final String text;
  final NameSet services = new NameSet();
  final Set<PeerId> peers = new LinkedHashSet<>();
  final Set<Right> rights = EnumSet.noneOf(Right.class);
  final NameSet targets = new NameSet();

  /** Empty if each service may use the subscription that has its own short name. */
  final NameSet subscriptions = new NameSet();

  /** Whether it applies to the peers on the member list that have no certificate. */
  boolean isForMembers;

  Rule(int line, String text) {
    this.line = line;
    this.text = text;
  }
}
