package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Inbound;
import java.util.Optional;
import java.util.function.Consumer;

/** The half of {@link Inbound} that decides who may come in. */
@FunctionalInterface
public interface AdmissionGate {
  /** Admits everybody. */
  AdmissionGate OPEN = (remote, giveWay) -> Optional.of(() -> {});

  /** See {@link Inbound#admit}. */
  Optional<Inbound.Permit> admit(Multiaddr remote, Runnable giveWay);

  /** The whole, with something to do for each connection; permits are back when it is closed. */
  default Inbound then(Consumer<Connection> each) {
    return new Inbound() {
      @Override
      public Optional<Permit> admit(Multiaddr remote, Runnable giveWay) {
        return AdmissionGate.this.admit(remote, giveWay);
      }

      @Override
      public void connected(Connection connection, Permit permit) {
        connection.closed().thenRun(permit::release);
        each.accept(connection);
      }
    };
  }
}
