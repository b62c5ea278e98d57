package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.node.protocol.SwarmException;
import org.junit.jupiter.api.Test;

/** Tests where the exception for an unreachable peer takes its remedy from. */
class UnreachableTest {
  private static final PeerId PEER = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();

  @Test
  void theRemedyOfTheSwarmIsStatedOnce() {
    var failure = new KaikuException.Unreachable("b", new SwarmException.Interrupted("a dial"));

    assertThat(failure.remedy()).isEqualTo("try again");
    assertThat(failure.getMessage()).containsOnlyOnce("try again");
  }

  @Test
  void theTextAfterASemicolonIsNotTakenForARemedy() {
    var reason = new Reason(ErrorCode.NO_ERROR, "rule a; rule b");
    var failure = new KaikuException.Unreachable("b", new SwarmException.NotAllowed(PEER, reason));

    assertThat(failure.remedy()).startsWith("check that the peer is running");
    assertThat(failure).hasMessageContaining("rule a; rule b");
  }
}
