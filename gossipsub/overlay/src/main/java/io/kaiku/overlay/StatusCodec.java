package io.kaiku.overlay;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.overlay.core.MemberStatus;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/** Encodes status reports as JSON in the zlib format, and decodes untrusted ones within limits. */
final class StatusCodec {
  private static final int MAX_JSON_BYTES = 512 * 1024;

  /** The JSON mapper. It ignores unknown fields, so that later versions can add some. */
  private static final JsonMapper MAPPER =
      JsonMapper.builder()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  private StatusCodec() {}

  static Bytes encode(MemberStatus status) {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (DeflaterOutputStream deflater = new DeflaterOutputStream(compressed)) {
      deflater.write(MAPPER.writeValueAsBytes(status));
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return Bytes.wrap(compressed.toByteArray());
  }

  /** Decompresses a received report to its JSON. */
  static Bytes inflate(Bytes compressed) throws MalformedException {
    try (var inflater =
        new InflaterInputStream(
            new ByteArrayInputStream(compressed.array(), compressed.offset(), compressed.size()))) {
      byte[] json = inflater.readNBytes(MAX_JSON_BYTES + 1);
      if (json.length > MAX_JSON_BYTES) {
        throw new MalformedException(
            "a status report may have at most " + MAX_JSON_BYTES + " bytes of JSON");
      }
      return Bytes.wrap(json);
    } catch (IOException e) {
      throw new MalformedException("the status report is not in the zlib format", e);
    }
  }

  /** Parses and sanitises the JSON of a report that {@code author} has signed. */
  static MemberStatus parse(PeerId author, Bytes json) throws MalformedException {
    try {
      return MAPPER
          .readValue(json.array(), json.offset(), json.size(), MemberStatus.class)
          .sanitised(author.toString());
    } catch (IOException | RuntimeException e) { // A missing field surfaces as a null.
      throw new MalformedException("the JSON is not a valid status report", e);
    }
  }
}
