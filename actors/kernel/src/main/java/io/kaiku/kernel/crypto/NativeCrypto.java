package io.kaiku.kernel.crypto;

import java.security.Provider;
import org.jspecify.annotations.Nullable;

/**
 * Security providers in native code, used from the moment on in which they are loaded: Java does
 * the same, but is slower on many processors, and takes seconds to become fast.
 */
public final class NativeCrypto {
  private static final String CONSCRYPT = "org.conscrypt.OpenSSLProvider";
  private static final String CORRETTO =
      "com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider";

  private static boolean loaded;
  private static volatile @Nullable Provider ciphers;
  private static volatile @Nullable Provider signatures;

  private NativeCrypto() {}

  /** Conscrypt, for ChaCha20-Poly1305, X25519 and ECDSA; null before it is loaded, or never. */
  public static @Nullable Provider ciphers() {
    return ciphers;
  }

  /** Amazon Corretto's, for Ed25519; null before it is loaded, or if it cannot be. */
  public static @Nullable Provider signatures() {
    return signatures;
  }

  /**
   * Loads what is on the class path and runs on this machine, at the first call. It takes tenths of
   * a second, so it belongs beside a start, not into it.
   */
  public static synchronized void load() {
    if (!loaded) {
      loaded = true;
      ciphers = provider(CONSCRYPT, "Cipher", "ChaCha20-Poly1305");
      signatures = provider(CORRETTO, "Signature", "Ed25519");
    }
  }

  /**
   * Makes later calls of {@link #load} do nothing. Conscrypt holds JNI global references to its
   * classes, so its class loader can never be unloaded once it has been loaded.
   */
  public static synchronized void disable() {
    loaded = true;
  }

  /** One for another platform is passed over: it fails, or has nothing to offer. */
  private static @Nullable Provider provider(String name, String service, String algorithm) {
    try {
      Object made = Class.forName(name).getDeclaredConstructor().newInstance();
      return made instanceof Provider provider && provider.getService(service, algorithm) != null
          ? provider
          : null;
    } catch (ReflectiveOperationException | RuntimeException | LinkageError missing) {
      return null;
    }
  }
}
