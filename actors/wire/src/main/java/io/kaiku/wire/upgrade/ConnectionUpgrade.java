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
 * Turns one raw connection into a secured and multiplexed one: security is negotiated, its
 * handshake done, and a muxer agreed on, inside the handshake if both sides can, else by
 * multistream-select over the secured channel (libp2p specs: connections, "Upgrading Connections").
 *
 * <p>An initiator with a single security protocol begins its handshake together with the proposal,
 * which saves a round trip. There is no clock in it: the driver gives up at a deadline of its own,
 * and {@link #phase} says how far it came. It belongs to one thread.
 */
public final class ConnectionUpgrade {
  /** How far an upgrade has come; its text fits after "during". */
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
   * What a side can turn a raw connection into.
   *
   * @param securities at least one, in order of preference
   * @param muxers ids of at least one muxer, in order of preference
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

    private boolean secures(String id) {
      return securities.stream().anyMatch(one -> one.id().equals(id) && one.isAvailable());
    }

    /** The same with one of the security protocols, whose handshake then begins at once. */
    public Offer only(int security) {
      return new Offer(List.of(securities.get(security)), muxers);
    }
  }

  /**
   * What an upgrade ended with.
   *
   * @param security id of the security protocol
   * @param muxer id of the muxer
   * @param received plaintext for the muxer that has arrived already, often empty
   */
  public record Upgraded(HandshakeResult secured, String security, String muxer, Bytes received) {}

  private static final int CHUNK = 1024;

  private final Offer offer;
  private final Role role;
  private final Optional<PeerId> expected;
  private Phase phase = Phase.SECURITY;
  private boolean over;
  private @Nullable MultistreamNegotiation negotiation;
  private @Nullable Handshake handshake;
  private String security = "";
  private @Nullable HandshakeResult secured;

  /**
   * An upgrade that is to be started.
   *
   * @param expected the only peer that will do; empty if any will
   */
  public ConnectionUpgrade(Offer offer, Role role, Optional<PeerId> expected) {
    this.offer = offer;
    this.role = role;
    this.expected = expected;
  }

  /** Appends what this side says before it has heard anything; called once, first. */
  public void start(List<Bytes> out) {
    List<String> ids = offer.securities().stream().map(SecurityProtocol::id).toList();
    negotiation = negotiate(ids, offer::secures, out);
    if (role == Role.INITIATOR && ids.size() == 1) {
      handshake = begin(offer.securities().getFirst(), out);
    }
  }

  /**
   * Takes received bytes, cut anywhere, and appends the answers.
   *
   * <p>All of {@code in} is taken until it is done; then what is left there is ciphertext for the
   * channel.
   *
   * @param in stays the caller's
   * @return null until the upgrade has succeeded; not to be called afterwards
   * @throws WireException when it has failed; what was appended may still be sent, nothing more
   */
  public @Nullable Upgraded receive(ByteBuf in, List<Bytes> out) throws WireException {
    MultistreamNegotiation talking = negotiation;
    if (over || talking == null) {
      throw new IllegalStateException("the upgrade is over, or not started yet");
    }
    over = true; // unless it goes on
    Upgraded upgraded = null;
    if (phase == Phase.SECURITY) {
      negotiateSecurity(talking, in, out);
    }
    if (phase == Phase.HANDSHAKE) {
      upgraded = shakeHands(in, out);
    }
    if (phase == Phase.MUXER) {
      upgraded = negotiateMuxer(in, out);
    }
    over = upgraded != null;
    phase = over ? Phase.DONE : phase;
    return upgraded;
  }

  /** Ends it before it has succeeded. */
  public void abort() {
    if (secured != null) {
      secured.channel().close();
    } else if (handshake != null) {
      handshake.abort();
    }
  }

  /** How far it has come, or came before it failed. */
  public Phase phase() {
    return phase;
  }

  /** What has happened if the connection ended now. */
  public WireException endedEarly() {
    return new WireException(Fault.ENDED_EARLY, "the connection ended during " + phase);
  }

  private void negotiateSecurity(MultistreamNegotiation talking, ByteBuf in, List<Bytes> out)
      throws WireException {
    while (in.isReadable()) {
      byte[] chunk = new byte[Math.min(CHUNK, in.readableBytes())];
      in.readBytes(chunk);
      Selected selected = talking.receive(Bytes.wrap(chunk), out);
      if (selected != null) {
        in.readerIndex(in.readerIndex() - selected.rest().size());
        security = selected.protocol();
        phase = Phase.HANDSHAKE;
        if (handshake == null) {
          for (SecurityProtocol protocol : offer.securities()) {
            handshake = protocol.id().equals(security) ? begin(protocol, out) : handshake;
          }
        }
        return;
      }
    }
  }

  private @Nullable Upgraded shakeHands(ByteBuf in, List<Bytes> out) throws WireException {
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
    negotiation = negotiate(offer.muxers(), offer.muxers()::contains, lines);
    seal(done, lines, out);
    return null;
  }

  private @Nullable Upgraded negotiateMuxer(ByteBuf in, List<Bytes> out) throws WireException {
    HandshakeResult way = secured;
    MultistreamNegotiation talking = negotiation;
    if (way == null || talking == null) {
      throw new IllegalStateException("a muxer is negotiated over a secured channel only");
    }
    for (Bytes text = way.channel().open(in, out);
        text != null;
        text = way.channel().open(in, out)) {
      List<Bytes> lines = new ArrayList<>();
      Selected selected;
      try {
        selected = talking.receive(text, lines);
      } finally {
        seal(way, lines, out);
      }
      if (selected != null) {
        return new Upgraded(way, security, selected.protocol(), selected.rest());
      }
    }
    return null;
  }

  private static void seal(HandshakeResult way, List<Bytes> lines, List<Bytes> out)
      throws WireException {
    if (!lines.isEmpty()) {
      ByteBuf sealed = Unpooled.buffer();
      way.channel().seal(lines, sealed);
      out.add(Bytes.wrap(sealed.array(), sealed.arrayOffset(), sealed.readableBytes()));
    }
  }

  private Handshake begin(SecurityProtocol protocol, List<Bytes> out) {
    Handshake begun = protocol.newHandshake(role, expected, offer.muxers());
    begun.start(out);
    return begun;
  }

  private MultistreamNegotiation negotiate(
      List<String> protocols, Predicate<String> speaks, List<Bytes> out) {
    MultistreamNegotiation begun =
        switch (role) {
          case INITIATOR -> new MultistreamInitiator(protocols);
          case RESPONDER -> new MultistreamResponder(speaks);
        };
    begun.start(out);
    return begun;
  }
}
