package io.kaiku.resume;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import io.kaiku.resume.core.ResumeFrame;
import io.kaiku.resume.core.ResumeSession;
import org.jspecify.annotations.Nullable;

/** Reads the first frame of an inbound carrier, and passes the carrier on or refuses it. */
final class CarrierHandshake implements CarrierStream.Listener {

  /** Finds or creates the substream of a carrier. */
  interface Router {
    /** Returns the reason for refusing the carrier, or null if a substream has taken it. */
    @Nullable ErrorCode route(CarrierStream carrier, ResumeFrame first);
  }

  private final Router router;
  private Registration timeout = () -> {};
  private boolean refused;
  private @Nullable Bytes response;

  private CarrierHandshake(Router router) {
    this.router = router;
  }

  static void start(Substream substream, Alarms alarms, Router router) {
    var handshake = new CarrierHandshake(router);
    Registration timeout =
        alarms.in(ResumeSession.OPEN_TIMEOUT_MS, () -> substream.reset(ErrorCode.NO_ERROR));
    handshake.timeout = timeout;
    var unused = substream.closed().thenRun(timeout::close);
    new CarrierStream(substream, handshake).start();
  }

  @Override
  public void onInput(CarrierStream carrier, Bytes chunk) {
    if (refused) {
      return;
    }
    try {
      carrier.decoder.feed(chunk);
      ResumeFrame first = carrier.decoder.poll();
      if (first != null) {
        route(carrier, first);
      }
    } catch (MalformedException e) {
      refused = true;
      carrier.reset(ErrorCode.PROTOCOL_VIOLATION);
    }
    carrier.requestInput();
  }

  /** Refuses with a frame, because a reset of the carrier would look like a lost connection. */
  private void route(CarrierStream carrier, ResumeFrame first) {
    ErrorCode refusal = router.route(carrier, first);
    if (refusal == null) {
      timeout.close();
    } else {
      refused = true;
      response = new ResumeFrame.Reset(refusal).encode();
      onWritable(carrier);
    }
  }

  @Override
  public void onWritable(CarrierStream carrier) {
    Bytes pending = response;
    if (pending != null && carrier.isWritable()) {
      response = null;
      carrier.write(pending);
      carrier.finish();
    }
  }

  @Override
  public void onEnded(CarrierStream carrier, End end) {
    if (!refused) {
      carrier.reset(ErrorCode.NO_ERROR);
    }
  }
}
