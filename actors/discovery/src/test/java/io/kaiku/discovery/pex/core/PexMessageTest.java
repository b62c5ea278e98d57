package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class PexMessageTest {
  @Test
  void decodesWhatItEncoded() throws MalformedException {
    var message =
        new PexMessage(
            List.of(PexTestPeer.number(1).entry(), PexTestPeer.number(2).entry()),
            List.of(PexTestPeer.number(3).id()));

    assertThat(PexMessage.decode(message.encoded())).isEqualTo(message);
  }

  @Test
  void limitsTheNumberOfEntries() throws MalformedException {
    var largest =
        new PexMessage(Collections.nCopies(PexMessage.MAX_ENTRIES, PexTestPeer.number(1).entry()));
    var tooMany =
        new PexMessage(
            Collections.nCopies(PexMessage.MAX_ENTRIES + 1, PexTestPeer.number(1).entry()));

    assertThat(PexMessage.decode(largest.encoded()).entries()).hasSize(32);
    assertThatThrownBy(() -> PexMessage.decode(tooMany.encoded()))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void limitsTheNumberOfWantedPeers() {
    var wanted = Collections.nCopies(PexMessage.MAX_WANTED + 1, PexTestPeer.number(1).id());

    assertThatThrownBy(() -> PexMessage.decode(new PexMessage(List.of(), wanted).encoded()))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void rejectsAnOversizedMessage() {
    var big = Bytes.wrap(new byte[8_000]);
    var message = new PexMessage(Collections.nCopies(5, new PexEntry(big, big)));

    assertThatThrownBy(() -> PexMessage.decode(message.encoded()))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("65536");
  }

  @Test
  void largestOutboundMessageFitsTheLimit() throws MalformedException {
    var half = Bytes.wrap(new byte[PexMessage.MAX_ENTRY_BYTES / PexMessage.MAX_ENTRIES / 2]);
    var message =
        new PexMessage(
            Collections.nCopies(PexMessage.MAX_ENTRIES, new PexEntry(half, half)),
            Collections.nCopies(PexMessage.MAX_WANTED, PexTestPeer.number(1).id()));

    assertThat(PexMessage.decode(message.encoded())).isEqualTo(message);
  }
}
