package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import java.util.List;
import org.junit.jupiter.api.Test;

class SwarmTest {

  private final TestSwarm swarm = new TestSwarm();

  /** A connection may last for months, with millions of substreams. */
  @Test
  void connectionRetainsNoCallbacksOfItsSubstreams() throws InterruptedException {
    StubConnection connection = swarm.connect(Keys.of(1));
    int before = connection.waiting();

    for (int i = 0; i < 100; i++) {
      var unused = swarm.state.swarmFor("user").open(connection.remotePeer(), List.of("/echo"));
      assertThat(connection.nextOpen().protocols()).containsExactly("/echo");
    }

    assertThat(connection.waiting()).isEqualTo(before);
  }
}
