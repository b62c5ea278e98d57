package io.kaiku.durable.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.util.HexFormat;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The fencing token that a write of a table carries. The table ignores the write once it has seen a
 * higher token with the same ID.
 *
 * @param id a hash of the lease's topic, subscription and bucket
 */
public record Fence(long id, long token) {
  public static final String HEADER = "kaiku-fence";

  private static final Pattern TEXT = Pattern.compile("[0-9a-f]{16}-[0-7][0-9a-f]{15}");

  /** Returns the fence of one lease. */
  public static Fence of(String topic, String subscription, int bucket, long token) {
    return new Fence(
        Sha256.of(Bytes.utf8(topic + '\0' + subscription + '\0' + bucket)).beLong(0), token);
  }

  /** Parses the value of the header, or returns null. */
  public static @Nullable Fence parse(String text) {
    return TEXT.matcher(text).matches()
        ? new Fence(
            HexFormat.fromHexDigitsToLong(text, 0, 16), HexFormat.fromHexDigitsToLong(text, 17, 33))
        : null;
  }

  /** Returns the value of the header. */
  @Override
  public String toString() {
    return HexFormat.of().toHexDigits(id) + '-' + HexFormat.of().toHexDigits(token);
  }
}
