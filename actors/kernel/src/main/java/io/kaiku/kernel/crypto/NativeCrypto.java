package io.kaiku.kernel.crypto;

import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Signature;
import java.security.interfaces.ECKey;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Holds the optional native security providers. Callers look them up before each use, and use a
 * pure Java implementation until they are loaded. The results are the same, but Java is slower on
 * many processors and takes seconds to warm up.
 */
public final class NativeCrypto {
  private static final String CONSCRYPT = "org.conscrypt.OpenSSLProvider";
  private static final String CORRETTO =
      "com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider";

  private static boolean loaded;
  private static volatile @Nullable Provider ciphers;
  private static volatile @Nullable Provider signatures;

  private NativeCrypto() {}

  /** Returns Conscrypt, for ChaCha20-Poly1305, X25519 and ECDSA, or null if it is not loaded. */
  public static @Nullable Provider ciphers() {
    return ciphers;
  }

  /**
   * Returns the provider for Ed25519, which is the Amazon Corretto Crypto Provider or else
   * Conscrypt, or null. Conscrypt verifies no faster than BouncyCastle does once it is compiled,
   * but compiling that takes seconds.
   */
  public static @Nullable Provider signatures() {
    return signatures;
  }

  /**
   * Returns a signature object for a key, which the caller initializes. It is native for a key on
   * P-256, for which the JDK takes ten times as long.
   */
  public static Signature signature(String algorithm, Key key) throws NoSuchAlgorithmException {
    Provider provider = ciphers;
    return provider != null
            && key instanceof ECKey ec
            && ec.getParams().getCurve().getField().getFieldSize() == 256
        ? Signature.getInstance(algorithm, provider)
        : Signature.getInstance(algorithm);
  }

  /**
   * Loads the providers that are on the class path and support this platform. Only the first call
   * has an effect. It can take up to a second, so call it in the background and not during startup.
   */
  public static synchronized void load() {
    if (!loaded) {
      loaded = true;
      ciphers = provider(CONSCRYPT, "Cipher", "ChaCha20-Poly1305");
      signatures =
          Stream.of(provider(CORRETTO, "Signature", "Ed25519"), ciphers)
              .filter(
                  provider ->
                      provider != null && provider.getService("Signature", "Ed25519") != null)
              .findFirst()
              .orElse(null);
    }
  }

  /**
   * Makes later calls of {@link #load} do nothing. Conscrypt holds JNI global references to its
   * classes, so its class loader can never be unloaded once it has been loaded.
   */
  public static synchronized void disable() {
    loaded = true;
  }

  /**
   * Instantiates a provider. Returns null if it is missing or was built for another platform, in
   * which case it either throws or offers no algorithms.
   */
  private static @Nullable Provider provider(String name, String service, String algorithm) {
    try {
      Object instance = Class.forName(name).getDeclaredConstructor().newInstance();
      return instance instanceof Provider provider
              && provider.getService(service, algorithm) != null
          ? provider
          : null;
    } catch (ReflectiveOperationException | RuntimeException | LinkageError missing) {
      return null;
    }
  }
}
