package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import io.kaiku.kernel.proto.ProtoLimits;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/**
 * The key, subject and headers of an event in a {@link Batch}, and their protobuf encoding. An
 * absent key or subject is empty.
 */
public record EventAttributes(String key, String subject, Map<String, String> headers) {

  public static final EventAttributes NONE = new EventAttributes("", "", Collections.emptyMap());

  public static final int MAX_KEY_BYTES = 1_024;
  public static final int MAX_SUBJECT_BYTES = 512;
  public static final int MAX_HEADERS = 64;
  public static final int MAX_HEADER_NAME_BYTES = 128;

  /** The limit for the encoding of all attributes of an event. */
  public static final int MAX_BYTES = 16 << 10;

  private static final int KEY = 1;
  private static final int SUBJECT = 2;
  private static final int HEADER = 3;

  private static final ProtoLimits LIMITS =
      ProtoLimits.message("Attributes")
          .maxBytes(MAX_BYTES)
          .maxFields(4 * MAX_HEADERS)
          .bytes(KEY, MAX_KEY_BYTES)
          .bytes(SUBJECT, MAX_SUBJECT_BYTES)
          .repeated(
              HEADER,
              MAX_HEADERS,
              ProtoLimits.message("Header")
                  .maxBytes(MAX_BYTES)
                  .bytes(1, MAX_HEADER_NAME_BYTES)
                  .bytes(2, MAX_BYTES)
                  .build())
          .build();

  /** Returns the encoding, which is empty for {@link #NONE}. It does not check the limits. */
  public Bytes encode() {
    return FieldWriter.write(
        writer -> {
          writer.bytes(KEY, key.isEmpty() ? null : Bytes.utf8(key));
          writer.bytes(SUBJECT, subject.isEmpty() ? null : Bytes.utf8(subject));
          headers.forEach(
              (name, value) ->
                  writer.message(
                      HEADER,
                      header -> {
                        header.text(1, name);
                        header.text(2, value);
                      }));
        });
  }

  /** Checks an encoding against the limits. */
  public static void check(Bytes encoded) throws MalformedException {
    LIMITS.check(encoded);
  }

  /**
   * Decodes the attributes of an event in a batch. Invalid UTF-8 is replaced, and the last of
   * several headers with the same name wins.
   */
  public static EventAttributes decode(Bytes encoded) {
    if (encoded.isEmpty()) {
      return NONE;
    }
    try {
      Map<String, String> headers = new LinkedHashMap<>();
      for (Bytes header : FieldReader.all(encoded, HEADER)) {
        headers.put(
            FieldReader.bytes(header, 1).utf8().toLowerCase(Locale.ROOT),
            FieldReader.bytes(header, 2).utf8());
      }
      return new EventAttributes(
          FieldReader.bytes(encoded, KEY).utf8(),
          FieldReader.bytes(encoded, SUBJECT).utf8(),
          Collections.unmodifiableMap(headers));
    } catch (IOException e) {
      // The limits accept a few encodings that protobuf rejects, such as an overlong tag.
      return NONE;
    }
  }
}
