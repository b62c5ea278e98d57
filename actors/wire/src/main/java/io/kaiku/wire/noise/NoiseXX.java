package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import java.util.List;

/**
 * The XX handshake pattern of {@code Noise_XX_25519_ChaChaPoly_SHA256} (Noise, "The HandshakeState
 * object").
 *
 * <p>The initiator and the responder alternate between {@link #write} and {@link #read}. After
 * three messages, {@link #split} returns the transport keys. The instance is unusable after a
 * {@link WireException}.
 */
final class NoiseXX {
  static final int MESSAGES = 3;

  /** The tokens of a Noise message pattern. */
  private enum Token {
    E,
    S,
    EE,
    ES,
    SE
  }

  private static final Bytes NAME = Bytes.utf8("Noise_XX_25519_ChaChaPoly_SHA256");
  private static final List<List<Token>> PATTERN =
      List.of(
          List.of(Token.E),
          List.of(Token.E, Token.EE, Token.S, Token.ES),
          List.of(Token.S, Token.SE));

  private final Role role;
  private final DhKeyPair localStatic;
  private final DhKeyPair localEphemeral;
  private final SymmetricState symmetric;
  private Bytes remoteStatic = Bytes.EMPTY;
  private Bytes remoteEphemeral = Bytes.EMPTY;
  private int messages;

  /**
   * Creates one side of a handshake.
   *
   * @param prologue data that must be identical on both sides; empty for TCP
   * @param localEphemeral a key pair that is used only for this handshake
   */
  NoiseXX(
      Role role,
      Bytes prologue,
      DhKeyPair localStatic,
      DhKeyPair localEphemeral,
      ChaChaPoly cipher) {
    this.role = role;
    this.localStatic = localStatic;
    this.localEphemeral = localEphemeral;
    this.symmetric = new SymmetricState(cipher, NAME);
    symmetric.mixHash(prologue);
  }

  Bytes write(Bytes payload) throws WireException {
    requireTurn(true);
    Bytes message = Bytes.EMPTY;
    for (Token token : PATTERN.get(messages)) {
      switch (token) {
        case E -> {
          symmetric.mixHash(localEphemeral.publicKey());
          message = message.concat(localEphemeral.publicKey());
        }
        case S -> message = message.concat(symmetric.encryptAndHash(localStatic.publicKey()));
        case EE, ES, SE -> symmetric.mixKey(agree(token));
      }
    }
    messages++;
    return message.concat(symmetric.encryptAndHash(payload));
  }

  /** Processes the next received message and returns its payload. */
  Bytes read(Bytes message) throws WireException {
    requireTurn(false);
    Bytes rest = message;
    for (Token token : PATTERN.get(messages)) {
      switch (token) {
        case E -> {
          remoteEphemeral = first(rest, DhKeyPair.SIZE);
          rest = rest.slice(DhKeyPair.SIZE);
          symmetric.mixHash(remoteEphemeral);
        }
        case S -> {
          int size = DhKeyPair.SIZE + symmetric.overhead();
          remoteStatic = symmetric.decryptAndHash(first(rest, size));
          rest = rest.slice(size);
        }
        case EE, ES, SE -> symmetric.mixKey(agree(token));
      }
    }
    requireSize(rest, symmetric.overhead());
    Bytes payload = symmetric.decryptAndHash(rest);
    messages++;
    return payload;
  }

  boolean isAtStart() {
    return messages == 0;
  }

  boolean isComplete() {
    return messages == MESSAGES;
  }

  /** Returns the remote peer's static key, or empty bytes if it has not been received yet. */
  Bytes remoteStatic() {
    return remoteStatic;
  }

  /**
   * Returns the hash of the handshake transcript, which is the same on both sides (Noise, "Channel
   * binding").
   */
  Bytes handshakeHash() {
    return symmetric.hash();
  }

  /** Returns the transport keys: first initiator to responder, then responder to initiator. */
  CipherState[] split() {
    if (!isComplete()) {
      throw new IllegalStateException("the handshake is not complete");
    }
    return symmetric.split();
  }

  /**
   * Performs the key agreement for a token. Its first letter names the initiator's key, and its
   * second letter the responder's.
   */
  private byte[] agree(Token token) throws WireException {
    boolean initiator = role == Role.INITIATOR;
    return switch (token) {
      case EE -> localEphemeral.agree(remoteEphemeral);
      case ES ->
          initiator ? localEphemeral.agree(remoteStatic) : localStatic.agree(remoteEphemeral);
      case SE ->
          initiator ? localStatic.agree(remoteEphemeral) : localEphemeral.agree(remoteStatic);
      case E, S -> throw new IllegalStateException(token + " is not a key agreement token");
    };
  }

  private void requireTurn(boolean writing) {
    boolean initiatorsTurn = messages % 2 == 0;
    if (isComplete() || writing != (initiatorsTurn == (role == Role.INITIATOR))) {
      throw new IllegalStateException("handshake message " + (messages + 1) + " is out of turn");
    }
  }

  private static Bytes first(Bytes from, int size) throws WireException {
    requireSize(from, size);
    return from.slice(0, size);
  }

  private static void requireSize(Bytes from, int minSize) throws WireException {
    if (from.size() < minSize) {
      throw new WireException(Fault.MALFORMED_HANDSHAKE, "noise: a handshake message is too short");
    }
  }
}
