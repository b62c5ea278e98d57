package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import java.util.List;
import org.junit.jupiter.api.Test;

class EnvelopeCodecTest {
  private final EnvelopeCodec codec = new EnvelopeCodec(null);

  private boolean isExpendable(DurableMessage message) {
    return codec.isExpendable(
        codec.encode(new Envelope(Envelope.GROUP, message), Envelope.PROTOCOL));
  }

  @Test
  void renewalsAreExpendableButTheStartOfQuiescenceIsNot() {
    assertThat(isExpendable(new DurableMessage.Renew(1, 1, List.of(2L)))).isTrue();
    assertThat(isExpendable(new DurableMessage.Renewed(1, 1, List.of()))).isTrue();
    assertThat(isExpendable(new DurableMessage.Quiesced(2, 1))).isFalse();
  }
}
