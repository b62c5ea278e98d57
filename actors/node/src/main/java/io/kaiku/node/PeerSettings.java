package io.kaiku.node;

import io.kaiku.kernel.id.Identity;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.swarm.dial.DialPolicy;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Everything that is needed to start a peer.
 *
 * @param identity the peer's key pair
 * @param config the peer's configuration
 * @param transports creates the peer's transports
 * @param modules the protocols that the peer runs
 * @param dialing the policy that selects and ranks the addresses to dial
 */
public record PeerSettings(
    Identity identity,
    PeerConfig config,
    TransportFactory transports,
    List<ProtocolModule<?>> modules,
    DialPolicy dialing) {

  private static final Set<String> RESERVED_NAMES = Set.of("swarm", "peerstore");
  private static final Pattern GROUPED_PATH = Pattern.compile("[\\w-]+/[\\w-]+");

  /** Creates settings with the default dial policy. */
  public PeerSettings(
      Identity identity,
      PeerConfig config,
      TransportFactory transports,
      List<ProtocolModule<?>> modules) {
    this(identity, config, transports, modules, DialPolicy.DEFAULT);
  }

  /**
   * Creates settings.
   *
   * @throws IllegalArgumentException if the name or actor path of a module is invalid, is used
   *     twice, or is one of the reserved names {@code swarm} and {@code peerstore}
   */
  public PeerSettings {
    modules = List.copyOf(modules);
    Set<String> names = new HashSet<>(RESERVED_NAMES);
    Set<String> paths = new HashSet<>(RESERVED_NAMES);
    Set<String> groups = new HashSet<>();
    for (ProtocolModule<?> module : modules) {
      String path = module.actorPath();
      addUnique(names, module.name());
      addUnique(paths, path);
      if (path.contains("/")) {
        if (!GROUPED_PATH.matcher(path).matches()) {
          throw new IllegalArgumentException(
              "the actor path of a module must have the form name or group/name, but is " + path);
        }
        groups.add(path.substring(0, path.indexOf('/')));
      }
    }
    groups.forEach(group -> addUnique(paths, group));
  }

  private static void addUnique(Set<String> used, String name) {
    if (!used.add(name)) {
      throw new IllegalArgumentException(
          "the name " + name + " is already in use in this peer; give the module another name");
    }
  }
}
