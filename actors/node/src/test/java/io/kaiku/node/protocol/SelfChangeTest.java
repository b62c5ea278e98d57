package io.kaiku.node.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SelfChangeTest {
  private static final Multiaddr RELAYED =
      Multiaddr.of("/ip4/127.0.0.1/tcp/1/p2p/" + Keys.of(3).peerId() + "/p2p-circuit");

  @Test
  void aBusyActorLearnsOfNewAddressesBeforeOfAPeerThatHasConnectedSince() throws Exception {
    var busy = new Recorder("busy");
    var idle = new Recorder("idle");
    var isBlocked = new CompletableFuture<Boolean>();
    var resume = new CompletableFuture<Boolean>();
    try (PeerFixture peers = new PeerFixture("kaiku.node.identify-timeout = 20ms")) {
      var alice = peers.start(Keys.of(1), busy, idle);
      try {
        alice.protocol(busy).tell(() -> isBlocked.complete(true));
        alice.protocol(busy).tell(resume::join);
        alice.protocol(busy).tell(() -> {}); // each command first applies the changes of peers
        isBlocked.get(1, TimeUnit.MINUTES);

        alice.self().relayed(List.of(RELAYED));
        PeerFixture.connect(alice, peers.start(Keys.of(2)));
        idle.addressesAtPeerUp.get(1, TimeUnit.MINUTES);
      } finally {
        resume.complete(true);
      }

      assertThat(busy.addressesAtPeerUp.get(1, TimeUnit.MINUTES)).contains(RELAYED);
    }
  }

  private static final class Recorder extends MachineModule<Runnable, Void, Void, Void> {
    final CompletableFuture<List<Multiaddr>> addressesAtPeerUp = new CompletableFuture<>();
    private List<Multiaddr> addresses = List.of();

    Recorder(String name) {
      super(name, Runnable.class, List.of("/example/" + name));
    }

    @Override
    protected Runnable whenSelfChanges(ProtocolContext context) {
      List<Multiaddr> current = context.self().advertisedAddresses();
      return () -> addresses = current;
    }

    @Override
    protected Machine<Runnable, Void, Void, Void> machine(ProtocolContext context) {
      return (in, nowMs, out) -> {
        if (in instanceof In.Do<Runnable, Void, Void>(Runnable command)) {
          command.run();
        } else if (in instanceof In.PeerUp<Runnable, Void, Void>) {
          addressesAtPeerUp.complete(addresses);
        }
      };
    }

    @Override
    protected Carrier<Void> carrier() {
      return new Carrier<>() {};
    }

    @Override
    protected boolean isForAll() {
      return true;
    }

    @Override
    protected void happened(Void event, Life<Runnable, Void> life) {}
  }
}
