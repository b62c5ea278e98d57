package io.kaiku.nats.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.Bytes;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * Lets a responder reach the inbox of another service. Each service has its own inboxes, so a
 * request that crosses services gets a reply subject with the inbox, its service and a MAC of both.
 * Not thread-safe.
 */
final class ReplyTokens {
  static final String PREFIX = "_R_.";

  private static final String ALGORITHM = "HmacSHA256";
  private static final int SECRET_BYTES = 16;

  private final SecureRandom random = new SecureRandom();
  private final Mac mac;

  /** An inbox of a service. */
  record Inbox(String service, String subject) {}

  ReplyTokens() {
    try {
      mac = Mac.getInstance(ALGORITHM);
      mac.init(new SecretKeySpec(randomBytes(), ALGORITHM));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK lacks " + ALGORITHM, e);
    }
  }

  static boolean isToken(String subject) {
    return subject.startsWith(PREFIX);
  }

  /** Returns a reply subject that cannot be guessed, and leads to no inbox. */
  String newToken() {
    return PREFIX + HexFormat.of().formatHex(randomBytes());
  }

  /** Returns the reply subject that leads to an inbox. */
  String seal(Inbox inbox) {
    // A token of a subject cannot be empty, as a service can.
    String body = "s" + Bytes.utf8(inbox.service).hex() + "." + inbox.subject;
    return PREFIX + macOf(body) + "." + body;
  }

  /** Returns the inbox of a subject with the prefix, or null unless this object has sealed it. */
  @Nullable Inbox open(String token) {
    String[] parts = token.substring(PREFIX.length()).split("\\.", 3);
    return parts.length == 3
            && MessageDigest.isEqual(
                parts[0].getBytes(UTF_8), macOf(parts[1] + "." + parts[2]).getBytes(UTF_8))
        ? new Inbox(Bytes.fromHex(parts[1].substring(1)).utf8(), parts[2])
        : null;
  }

  private String macOf(String body) {
    return HexFormat.of().formatHex(mac.doFinal(body.getBytes(UTF_8)), 0, SECRET_BYTES);
  }

  private byte[] randomBytes() {
    var bytes = new byte[SECRET_BYTES];
    random.nextBytes(bytes);
    return bytes;
  }
}
