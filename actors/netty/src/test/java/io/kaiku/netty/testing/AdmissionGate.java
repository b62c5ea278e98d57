package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Inbound;
import java.util.Optional;
import java.util.function.Consumer;

/** The admission half of {@link Inbound}, as a functional interface. */
@FunctionalInterface
public interface AdmissionGate {
  /** Admits every connection. */
  AdmissionGate OPEN = (remote, onEvicted) -> Optional.of(() -> {});

  /** See {@link Inbound#admit}. */
  Optional<Inbound.Permit> admit(Multiaddr remote, Runnable onEvicted);

  /**
   * Returns an {@link Inbound} that passes each connection to a consumer and releases its permit on
   * close.
   */
  default Inbound toInbound(Consumer<Connection> each) {
    return new Inbound() {
      @Override
      public Optional<Permit> admit(Multiaddr remote, Runnable onEvicted) {
        return AdmissionGate.this.admit(remote, onEvicted);
      }

      @Override
      public void connected(Connection connection, Permit permit) {
        connection.closed().thenRun(permit::release);
        each.accept(connection);
      }
    };
  }
}
