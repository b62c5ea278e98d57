package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.KryoCodec;
import java.lang.invoke.MethodHandles;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * What Kryo identifies only by position, so that writer and reader must agree on it.
 *
 * @param contentType has the hash of the registered classes, if it is Kryo's
 * @param fields the hash of their fields and enum constants, or null if it is unknown
 */
public record KryoLayout(@Nullable String contentType, @Nullable String fields) {
  /** The header of an event that carries {@link #fields}. */
  public static final String HEADER = "kryo-fields";

  /** Returns the layout of any codec. Kryo need not be on the class path. */
  public static KryoLayout of(Codec<?> codec) {
    return new KryoLayout(codec.contentType(), codec instanceof KryoCodec ? fieldsOf(codec) : null);
  }

  /** Returns the layout that the headers of an event declare. */
  public static KryoLayout ofHeaders(Map<String, String> headers) {
    return new KryoLayout(headers.get(ContentTypes.HEADER), headers.get(HEADER));
  }

  /** Returns whether the content type lists Kryo classes. */
  public boolean isKryo() {
    return contentType != null && contentType.startsWith(ContentTypes.KRYO);
  }

  /** Returns how a reader differs from this layout of a writer, or null if it is not known to. */
  public @Nullable String readAs(KryoLayout reader) {
    if (!isKryo() || !reader.isKryo()) {
      return null;
    }
    if (!Objects.equals(contentType, reader.contentType)) {
      return "the sender has another list of Kryo classes";
    }
    return fields == null || reader.fields == null || fields.equals(reader.fields)
        ? null
        : "the sender's Kryo classes have other fields or enum constants";
  }

  private static String fieldsOf(Codec<?> codec) {
    try {
      return (String)
          MethodHandles.privateLookupIn(KryoCodec.class, MethodHandles.lookup())
              .findVarHandle(KryoCodec.class, "fieldsHash", String.class)
              .get(codec);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("KryoCodec lacks the member that KryoLayout needs", e);
    }
  }
}
