package io.kaiku.streams;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.traversal.autonat.AutonatSettings;
import io.kaiku.traversal.autonat.DialBackModule;
import io.kaiku.traversal.autonat.ReachabilityModule;
import io.kaiku.traversal.relay.RelayModule;
import io.kaiku.traversal.relay.RelaySettings;
import io.kaiku.traversal.relay.ReservationsModule;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Where others reach a peer, and how. Thread-safe; every answer is a snapshot. */
public final class Reach {
  private final Modules modules;

  Reach(Modules modules) {
    this.modules = modules;
  }

  /**
   * For each address of this peer that others have dialed for it, as they agree: whether they reach
   * it there. Only public addresses are looked at, unless {@code kaiku.autonat.private-addresses}
   * is on.
   */
  public Map<Multiaddr, Boolean> addresses() {
    return modules.reachability.reached();
  }

  /** The protocols by which a peer is reached. Those that are off do not run, and know nothing. */
  static final class Modules {
    private final List<ProtocolModule<?>> running = new ArrayList<>();
    private final ReachabilityModule reachability;

    Modules(Config kaiku) {
      RelaySettings relay = RelaySettings.parse(kaiku.getConfig("relay"));
      runIf(true, new ReservationsModule(relay));
      runIf(relay.serves(), new RelayModule(relay));

      AutonatSettings autonat = AutonatSettings.parse(kaiku.getConfig("autonat"));
      reachability = runIf(autonat.asks(), new ReachabilityModule(autonat));
      runIf(autonat.serves(), new DialBackModule(autonat));
    }

    List<ProtocolModule<?>> all() {
      return running;
    }

    private <M extends ProtocolModule<?>> M runIf(boolean on, M module) {
      if (on) {
        running.add(module);
      }
      return module;
    }
  }
}
