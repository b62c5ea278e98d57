package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The access lists that a keeper's settings have for a topic that was created at run time. A
 * default list applies if the topic lacks such a list. A list for the topic's name applies in
 * addition to the topic's own, so that neither the operator's nor the manager's restriction is
 * lost.
 *
 * @param defaults the default lists that no list for the topic's name replaces
 * @param named the lists for the topic's name, including those that it inherits from the defaults
 */
record SettingsAccess(Manifest.Access defaults, Manifest.Access named) {
  static final SettingsAccess NONE = new SettingsAccess(Manifest.Access.OPEN, Manifest.Access.OPEN);

  SettingsAccess forDeadLetters() {
    return new SettingsAccess(defaults.forDeadLetters(), named.forDeadLetters());
  }

  Manifest.Access restrict(Manifest.Access own) {
    return new Manifest.Access(
        restrict(own, Manifest.Access::publishers),
        restrict(own, Manifest.Access::readers),
        restrict(own, Manifest.Access::managers));
  }

  private @Nullable List<PeerId> restrict(
      Manifest.Access topic, Function<Manifest.Access, @Nullable List<PeerId>> role) {
    List<PeerId> own = role.apply(topic);
    List<PeerId> configured = role.apply(named);
    if (own == null) {
      return configured;
    }
    return configured == null || configured.equals(role.apply(defaults))
        ? own
        : own.stream().filter(Set.copyOf(configured)::contains).toList();
  }
}
