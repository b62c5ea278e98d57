package io.kaiku.webrtc.dtls;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Objects;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.tls.AlertDescription;
import org.bouncycastle.tls.TlsFatalAlert;
import org.bouncycastle.tls.crypto.TlsCryptoParameters;
import org.bouncycastle.tls.crypto.impl.TlsAEADCipher;
import org.bouncycastle.tls.crypto.impl.TlsAEADCipherImpl;
import org.bouncycastle.tls.crypto.impl.bc.BcTlsCrypto;
import org.jspecify.annotations.Nullable;

/**
 * BouncyCastle's cryptography for the handshake, with the JDK's AES-GCM for records, because only
 * the JDK uses the processor's instructions for it. Thread-safe.
 */
public final class WebRtcCrypto extends BcTlsCrypto {
  /** Creates the provider with a new random generator. */
  public WebRtcCrypto() {
    super(new SecureRandom());
  }

  @Override
  protected TlsAEADCipher createCipher_AES_GCM(
      TlsCryptoParameters parameters, int keySize, int tagSize) throws IOException {
    return new TlsAEADCipher(
        parameters,
        new JdkAesGcm(Cipher.ENCRYPT_MODE),
        new JdkAesGcm(Cipher.DECRYPT_MODE),
        keySize,
        tagSize,
        TlsAEADCipher.AEAD_GCM,
        null);
  }

  private static final class JdkAesGcm implements TlsAEADCipherImpl {
    private final int mode;
    private final Cipher cipher;
    private @Nullable SecretKeySpec key;

    JdkAesGcm(int mode) throws IOException {
      this.mode = mode;
      try {
        this.cipher = Cipher.getInstance("AES/GCM/NoPadding");
      } catch (GeneralSecurityException e) {
        throw new TlsFatalAlert(AlertDescription.internal_error, e);
      }
    }

    @Override
    public void setKey(byte[] bytes, int offset, int size) {
      key = new SecretKeySpec(bytes, offset, size, "AES");
    }

    @Override
    public void init(byte[] nonce, int tagSize) throws IOException {
      try {
        var parameters = new GCMParameterSpec(Byte.SIZE * tagSize, nonce);
        cipher.init(mode, Objects.requireNonNull(key, "key"), parameters);
      } catch (GeneralSecurityException e) {
        throw new TlsFatalAlert(AlertDescription.internal_error, e);
      }
    }

    @Override
    public int getOutputSize(int size) {
      return cipher.getOutputSize(size);
    }

    @Override
    public int doFinal(byte[] associated, byte[] in, int at, int size, byte[] out, int outAt)
        throws IOException {
      try {
        cipher.updateAAD(associated);
        return cipher.doFinal(in, at, size, out, outAt);
      } catch (GeneralSecurityException e) {
        throw new TlsFatalAlert(AlertDescription.bad_record_mac, e);
      }
    }
  }
}
