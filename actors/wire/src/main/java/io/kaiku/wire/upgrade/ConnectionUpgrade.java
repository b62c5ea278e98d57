package io.kaiku.wire.upgrade;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.SecurityProtocol;
import io.kaiku.wire.SecurityProtocol.Handshake;
import io.kaiku.wire.SecurityProtocol.HandshakeResult;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.multistream.MultistreamInitiator;
import io.kaiku.wire.multistream.MultistreamNegotiation;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import io.kaiku.wire.multistream.MultistreamResponder;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that upgrades a raw connection to a secured and multiplexed one (libp2p specs:
 * connections, "Upgrading Connections"). It negotiates a security protocol, runs its handshake and
 * selects a muxer. The muxer is selected within the handshake if both sides support that, and
 * otherwise with multistream-select over the secured channel.
 *
 * <p>An initiator with only one security protocol sends its first handshake message together with
 * the proposal, which saves a round trip. The class has no clock: the caller enforces the timeout,
 * and can report the {@link #phase} that was reached. Not thread-safe.
 */
public final class ConnectionUpgrade {
  /** The current step of an upgrade. Its text can follow "during" in an error message. */
  public enum Phase {
    SECURITY("the negotiation of a security protocol"),
    HANDSHAKE("the security handshake"),
    MUXER("the negotiation of a muxer"),
    DONE("operation");

    private final String text;

    Phase(String text) {
      this.text = text;
    }

    @Override
    public String toString() {
      return text;
    }
  }

  /**
   * The protocols that the local peer supports.
   *
   * @param securities at least one security protocol, in order of preference
   * @param muxers at least one muxer ID, in order of preference
   */
  public record Offer(List<SecurityProtocol> securities, List<String> muxers) {
    public Offer {
      securities = List.copyOf(securities);
      muxers = List.copyOf(muxers);
      if (securities.isEmpty() || muxers.isEmpty()) {
        throw new IllegalArgumentException(
            "an upgrade needs a security protocol and a muxer: " + securities + ", " + muxers);
      }
    }

    private boolean supportsSecurity(String id) {
      return securities.stream()
          .anyMatch(protocol -> protocol.id().equals(id) && protocol.isAvailable());
    }

    /**
     * Returns an offer with only this security protocol, so that its handshake starts without
     * waiting for the negotiation.
     */
    public Offer only(SecurityProtocol security) {
      return new Offer(List.of(security), muxers);
    }
  }

  /**
   * The result of a successful upgrade.
   *
   * @param security the ID of the selected security protocol
   * @param muxer the ID of the selected muxer
   * @param received plaintext for the muxer that has already been decrypted; often empty
   */
  public record Upgraded(HandshakeResult secured, String security, String muxer, Bytes received) {}

  private static final int CHUNK = 1024;

  private final Offer offer;
  private final Role role;
  private final Optional<PeerId> expected;
  private Phase phase = Phase.SECURITY;
  private boolean finished;
  private @Nullable MultistreamNegotiation negotiation;
  private @Nullable Handshake handshake;
  private String security = "";
  private @Nullable HandshakeResult secured;

  /**
   * Creates an upgrade. Call {@link #start} next.
   *
   * @param expected the required remote peer, or empty to accept any
   */
  public ConnectionUpgrade(Offer offer, Role role, Optional<PeerId> expected) {
    this.offer = offer;
    this.role = role;
    this.expected = expected;
  }

  /**
   * Appends this side's initial bytes, if any, to {@code out}. Must be called once, before {@link
   * #receive}.
   */
  public void start(List<Bytes> out) {
    List<String> ids = offer.securities().stream().map(SecurityProtocol::id).toList();
    negotiation = startNegotiation(ids, offer::supportsSecurity, out);
    if (role == Role.INITIATOR && ids.size() == 1) {
      handshake = startHandshake(offer.securities().getFirst(), out);
    }
  }

  /**
   * Consumes received bytes, which may be split at any point, and appends the replies to {@code
   * out}. Must not be called after it has returned a result or thrown.
   *
   * <p>All of {@code in} is consumed until the upgrade completes. Any bytes that then remain are
   * ciphertext for the secure channel.
   *
   * @param in remains owned by the caller
   * @return the result, or null if the upgrade is not complete yet
   * @throws WireException if the upgrade has failed; only the bytes already in {@code out} may
   *     still be sent
   */
  public @Nullable Upgraded receive(ByteBuf in, List<Bytes> out) throws WireException {
    MultistreamNegotiation current = negotiation;
    if (finished || current == null) {
      throw new IllegalStateException("the upgrade has finished or has not been started");
    }
    finished = true; // stays true if a step throws
    Upgraded upgraded = null;
    if (phase == Phase.SECURITY) {
      negotiateSecurity(current, in, out);
    }
    if (phase == Phase.HANDSHAKE) {
      upgraded = runHandshake(in, out);
    }
    if (phase == Phase.MUXER) {
      upgraded = negotiateMuxer(in, out);
    }
    finished = upgraded != null;
    phase = finished ? Phase.DONE : phase;
    return upgraded;
  }

  /** Releases the resources of an incomplete upgrade. */
  public void abort() {
    if (secured != null) {
      secured.channel().close();
    } else if (handshake != null) {
      handshake.abort();
    }
  }

  /** Returns the current phase, or the phase in which the upgrade failed. */
  public Phase phase() {
    return phase;
  }

  /** Returns the exception to report if the connection closes in the current phase. */
  public WireException endedEarly() {
    return new WireException(Fault.ENDED_EARLY, "the connection ended during " + phase);
  }

  private void negotiateSecurity(MultistreamNegotiation current, ByteBuf in, List<Bytes> out)
      throws WireException {
    while (in.isReadable()) {
      byte[] chunk = new byte[Math.min(CHUNK, in.readableBytes())];
      in.readBytes(chunk);
      Selected selected = current.receive(Bytes.wrap(chunk), out);
      if (selected != null) {
        in.readerIndex(in.readerIndex() - selected.rest().size());
        security = selected.protocol();
        phase = Phase.HANDSHAKE;
        if (handshake == null) {
          for (SecurityProtocol protocol : offer.securities()) {
            handshake = protocol.id().equals(security) ? startHandshake(protocol, out) : handshake;
          }
        }
        return;
      }
    }
  }

  private @Nullable Upgraded runHandshake(ByteBuf in, List<Bytes> out) throws WireException {
    HandshakeResult done = handshake == null ? null : handshake.receive(in, out);
    if (done == null) {
      return null;
    }
    if (done.muxer().isPresent()) {
      return new Upgraded(done, security, done.muxer().get(), Bytes.EMPTY);
    }
    secured = done;
    phase = Phase.MUXER;
    List<Bytes> lines = new ArrayList<>();
    negotiation = startNegotiation(offer.muxers(), offer.muxers()::contains, lines);
    seal(done, lines, out);
    return null;
  }

  private @Nullable Upgraded negotiateMuxer(ByteBuf in, List<Bytes> out) throws WireException {
    HandshakeResult result = secured;
    MultistreamNegotiation current = negotiation;
    if (result == null || current == null) {
      throw new IllegalStateException("a muxer is negotiated over a secured channel only");
    }
    for (Bytes text = result.channel().open(in, out);
        text != null;
        text = result.channel().open(in, out)) {
      List<Bytes> lines = new ArrayList<>();
      Selected selected;
      try {
        selected = current.receive(text, lines);
      } finally {
        seal(result, lines, out);
      }
      if (selected != null) {
        return new Upgraded(result, security, selected.protocol(), selected.rest());
      }
    }
    return null;
  }

  private static void seal(HandshakeResult result, List<Bytes> lines, List<Bytes> out)
      throws WireException {
    if (!lines.isEmpty()) {
      ByteBuf sealed = Unpooled.buffer();
      result.channel().seal(lines, sealed);
      out.add(Bytes.wrap(sealed.array(), sealed.arrayOffset(), sealed.readableBytes()));
    }
  }

  private Handshake startHandshake(SecurityProtocol protocol, List<Bytes> out) {
    Handshake started = protocol.newHandshake(role, expected, offer.muxers());
    started.start(out);
    return started;
  }

  private MultistreamNegotiation startNegotiation(
      List<String> protocols, Predicate<String> supports, List<Bytes> out) {
    MultistreamNegotiation started =
        switch (role) {
          case INITIATOR -> new MultistreamInitiator(protocols);
          case RESPONDER -> new MultistreamResponder(supports);
        };
    started.start(out);
    return started;
  }
}
