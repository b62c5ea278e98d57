package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.PublicKey;
import java.security.Signature;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Ed25519 on a JCA provider, for keys that {@link Ed25519Algorithm} has already validated. */
final class NativeEd25519 {
  private static final Bytes PUBLIC_PREFIX = Bytes.fromHex("302a300506032b6570032100");
  private static final Bytes PRIVATE_PREFIX = Bytes.fromHex("302e020100300506032b657004220420");
  private static final String ED25519 = "Ed25519";

  /** The size of the longest message for the native provider. Corretto's throws on a longer one. */
  private static final int MAX_MESSAGE_BYTES = 1 << 20;

  /** A verifier retains a buffer of its message's size, and there is one for each cached key. */
  private static final int MAX_SPARE_BYTES = 16 << 10;

  private NativeEd25519() {}

  /** Returns whether a message is short enough for the native providers. */
  static boolean accepts(Bytes message) {
    return message.size() <= MAX_MESSAGE_BYTES;
  }

  static SignatureAlgorithm.Verifier verifier(Provider provider, Bytes data) {
    try {
      PublicKey key =
          keyFactory(provider)
              .generatePublic(new X509EncodedKeySpec(PUBLIC_PREFIX.concat(data).toArray()));
      var spare = new AtomicReference<@Nullable Signature>();
      return (message, signature) -> verify(provider, key, spare, message, signature);
    } catch (GeneralSecurityException invalidPoint) {
      return (message, signature) -> false;
    }
  }

  static UnaryOperator<Bytes> signer(Provider provider, Bytes seed) {
    try {
      PrivateKey key =
          keyFactory(provider)
              .generatePrivate(new PKCS8EncodedKeySpec(PRIVATE_PREFIX.concat(seed).toArray()));
      var spare = new AtomicReference<@Nullable Signature>();
      return message -> sign(provider, key, spare, message);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(
          "provider " + provider.getName() + " rejected an Ed25519 seed", e);
    }
  }

  /**
   * Returns the key factory of a provider. Corretto's has none for Ed25519, but accepts the JDK's
   * keys.
   */
  private static KeyFactory keyFactory(Provider provider) throws GeneralSecurityException {
    return provider.getService("KeyFactory", ED25519) == null
        ? KeyFactory.getInstance(ED25519)
        : KeyFactory.getInstance(ED25519, provider);
  }

  /** Reuses a verifier, as {@link #sign} does. */
  private static boolean verify(
      Provider provider,
      PublicKey key,
      AtomicReference<@Nullable Signature> spare,
      Bytes message,
      Bytes signature) {
    try {
      Signature verifier = spare.getAndSet(null);
      if (verifier == null) {
        verifier = Signature.getInstance(ED25519, provider);
        verifier.initVerify(key);
      }
      verifier.update(message.array(), message.offset(), message.size());
      boolean valid = verifier.verify(signature.array(), signature.offset(), signature.size());
      // A rejection may leave the message in the verifier.
      spare.set(valid && message.size() <= MAX_SPARE_BYTES ? verifier : null);
      return valid;
    } catch (GeneralSecurityException malformed) {
      return false;
    }
  }

  /**
   * Signs with the spare signer, or with a new one while another thread uses that. Each signer of
   * Conscrypt holds native memory that only a finalizer frees.
   */
  private static Bytes sign(
      Provider provider,
      PrivateKey key,
      AtomicReference<@Nullable Signature> spare,
      Bytes message) {
    try {
      Signature signer = spare.getAndSet(null);
      if (signer == null) {
        signer = Signature.getInstance(ED25519, provider);
        signer.initSign(key);
      }
      signer.update(message.array(), message.offset(), message.size());
      byte[] signature = signer.sign();
      spare.set(signer);
      return Bytes.wrap(signature);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("provider " + provider.getName() + " failed to sign", e);
    }
  }
}
