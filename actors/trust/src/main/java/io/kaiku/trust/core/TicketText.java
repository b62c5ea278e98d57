package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.proto.TicketMessage;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * The text form of a ticket: a prefix, and in base64url the length, the CRC-32C and the bytes of
 * its message. No error message contains any part of the text, which is a secret.
 */
public final class TicketText {
  /** The most seeds of a ticket. */
  public static final int MAX_SEEDS = 32;

  /** The size limit of a seed's address. */
  public static final int MAX_SEED_BYTES = 512;

  /** The size limit of the policy in a ticket, which must fit an environment variable. */
  public static final int MAX_POLICY_BYTES = 32 << 10;

  static final int MAX_BYTES = 92 << 10;

  private static final String PREFIX = "kaikuticket1";
  private static final int HEADER_BYTES = 2 * Integer.BYTES;

  /** What terminals, editors and shells add: line breaks and their escapes, and quotation marks. */
  private static final Pattern NOISE = Pattern.compile("[\\s\\p{Z}\\p{Cf}\\\\\"'`\\p{Pi}\\p{Pf}]");

  private static final Pattern ASSIGNMENT = Pattern.compile("^(export)?KAIKU_TICKET[=:]");

  private TicketText() {}

  /** Returns the text of a message. */
  public static String format(TicketMessage message) {
    byte[] body = message.toByteArray();
    var all = ByteBuffer.allocate(HEADER_BYTES + body.length);
    all.putInt(body.length).putInt(checksumOf(body)).put(body);
    return PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(all.array());
  }

  /** Returns whether a text contains a ticket, and so must not be shown. */
  public static boolean occursIn(String text) {
    return text.contains(PREFIX);
  }

  /** Returns a text without the tickets in it, also without those that are wrapped over lines. */
  public static String redact(String text) {
    return text.replaceAll(PREFIX + "[\\w-]{16,}+(?:\\s++[\\w-]{40,}+)*+", "<a ticket>");
  }

  /** Parses a ticket, which may be wrapped over lines, quoted, or assigned to its variable. */
  public static TicketMessage parse(String pasted) throws MalformedException {
    String text = ASSIGNMENT.matcher(NOISE.matcher(pasted).replaceAll("")).replaceFirst("");
    if (!text.startsWith(PREFIX)) {
      throw new MalformedException(
          text.isEmpty()
              ? "it is empty"
              : "it does not begin with "
                  + PREFIX
                  + ", so its start is missing, or it is no ticket of this release");
    }
    String encoded = text.substring(PREFIX.length());
    if (!encoded.matches("[\\w-]*+")) {
      throw new MalformedException("it has a character other than letters, digits, - and _");
    }
    // Base64 cannot end with a single character of a group.
    int usable = encoded.length() - (encoded.length() % 4 == 1 ? 1 : 0);
    var all = ByteBuffer.wrap(Base64.getUrlDecoder().decode(encoded.substring(0, usable)));
    if (all.limit() < HEADER_BYTES) {
      throw new MalformedException("it is cut short");
    }
    long expected =
        PREFIX.length()
            + Math.ceilDiv(4 * (HEADER_BYTES + Integer.toUnsignedLong(all.getInt())), 3);
    if (text.length() != expected) {
      throw new MalformedException(
          (text.length() < expected ? "it is cut short or lacks a line" : "other text follows it")
              + ": it has "
              + text.length()
              + " characters instead of "
              + expected);
    }
    byte[] body = Arrays.copyOfRange(all.array(), HEADER_BYTES, all.limit());
    if (all.getInt() != checksumOf(body)) {
      throw new MalformedException("some of its characters have been changed");
    }
    return TrustLimits.TICKET_MESSAGE.parse(Bytes.wrap(body), TicketMessage.parser());
  }

  private static int checksumOf(byte[] bytes) {
    var checksum = new CRC32C();
    checksum.update(bytes);
    return (int) checksum.getValue();
  }
}
