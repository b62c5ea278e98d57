package io.kaiku.records.actor;

import static io.kaiku.kernel.error.ErrorCode.PROTOCOL_NEGOTIATION_FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.records.core.RecordCodec;
import io.kaiku.records.core.RecordMessage;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class RecordCarrierTest {
  private static final List<String> OFFERED = List.of(RecordCodec.PROTOCOL);
  private static final PeerId SERVER = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();

  private static Throwable reported(Throwable cause) {
    var failing =
        new Carrier<RecordMessage>() {
          @Override
          public CompletionStage<RecordMessage> ask(PeerId to, RecordMessage request) {
            return CompletableFuture.<RecordMessage>failedFuture(cause).thenApply(same -> same);
          }
        };
    return new RecordCarrier(failing)
        .ask(SERVER, new RecordMessage.Put(Bytes.EMPTY))
        .toCompletableFuture()
        .exceptionNow();
  }

  @Test
  void aServerThatStallsIsNotTakenForOneWithoutTheProtocol() {
    for (Throwable cause :
        List.<Throwable>of(
            new TransportException.NegotiationTimeout(OFFERED, 10_000),
            new TransportException.NoCommonSecurity(List.of("/noise")),
            new SubstreamResetException(new End(End.By.US, PROTOCOL_NEGOTIATION_FAILED, "late")))) {
      assertThat(reported(cause)).isExactlyInstanceOf(IOException.class).cause().isSameAs(cause);
    }
  }

  @Test
  void aRejectionAndAViolationKeepTheirCauses() {
    for (Throwable cause :
        List.<Throwable>of(
            new TransportException.NegotiationFailed(PROTOCOL_NEGOTIATION_FAILED, OFFERED, "na"),
            new MalformedException("garbage"))) {
      assertThat(reported(cause)).isSameAs(cause);
    }
  }
}
