package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class LeafWithoutPosixTest {
  @Test
  void aLeafKeepsItsKeyAndItsOutbox() throws IOException {
    PeerId server = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();
    try (var files = Jimfs.newFileSystem(Configuration.windows())) {
      LeafBuilder builder =
          Leaf.builder(files.getPath("C:/leaf")).gateways("/ip4/127.0.0.1/tcp/4001/p2p/" + server);
      PeerId id;
      try (Leaf leaf = builder.open()) {
        id = leaf.id();
        leaf.publish("readings", "21.5");
      }

      try (Leaf leaf = builder.open()) {
        assertThat(leaf.id()).isEqualTo(id);
        assertThat(leaf.pending()).isEqualTo(1);
      }
    }
  }
}
