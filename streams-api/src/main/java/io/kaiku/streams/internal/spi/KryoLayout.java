package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.codec.KryoCodec;
import io.kaiku.streams.internal.KryoVersion;
import java.lang.invoke.MethodHandles;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What Kryo identifies only by position, so that writer and reader must agree on it. They agree if
 * the list of classes of one is a prefix of that of the other.
 */
public final class KryoLayout {
  /** The header with the hash of the fields, which release 1.2 compares. */
  public static final String FIELDS_HEADER = "kryo-fields";

  /** The header with the hashes of the last prefixes of the list, which end with the whole list. */
  public static final String LAYOUT_HEADER = "kryo-layout";

  /** The most classes that a sender may have appended to the list of a receiver. */
  private static final int MAX_APPENDED = 16;

  /** The known prefixes of the list in ascending order. There are none for another codec. */
  private final List<KryoVersion> versions;

  private KryoLayout(List<KryoVersion> versions) {
    this.versions = versions;
  }

  /** Returns the layout of any codec. Kryo need not be on the class path. */
  public static KryoLayout of(Codec<?> codec) {
    return codec instanceof KryoCodec
        ? new KryoLayout(versionsOf(codec))
        : declared(codec.contentType(), null, null);
  }

  /** Returns the layout that the headers of an event declare. */
  public static KryoLayout ofHeaders(Map<String, String> headers) {
    return declared(
        headers.get(ContentTypes.HEADER), headers.get(FIELDS_HEADER), headers.get(LAYOUT_HEADER));
  }

  /** Returns the layout with these values of the headers. */
  public static KryoLayout declared(
      @Nullable String contentType, @Nullable String fields, @Nullable String layout) {
    if (contentType == null || !contentType.startsWith(ContentTypes.KRYO)) {
      return new KryoLayout(List.of());
    }
    String[] hashes = layout == null ? new String[1] : layout.split(",", MAX_APPENDED + 1);
    List<KryoVersion> versions = new ArrayList<>();
    for (int i = 0; i < hashes.length - 1; i++) {
      versions.add(new KryoVersion(null, null, hashes[i]));
    }
    versions.add(new KryoVersion(contentType, fields, hashes[hashes.length - 1]));
    return new KryoLayout(versions);
  }

  /** Returns whether the layout is that of Kryo. */
  public boolean isKryo() {
    return !versions.isEmpty();
  }

  /** Returns the headers that declare the layout of a {@link KryoCodec}, or none for another. */
  public Map<String, String> headers() {
    if (!isKryo() || versions.getLast().layout() == null) {
      return Map.of();
    }
    return Map.of(
        ContentTypes.HEADER,
        Objects.requireNonNull(versions.getLast().contentType()),
        FIELDS_HEADER,
        Objects.requireNonNull(versions.getLast().fields()),
        LAYOUT_HEADER,
        versions.stream()
            .skip(Math.max(0, versions.size() - 1 - MAX_APPENDED))
            .map(KryoVersion::layout)
            .collect(Collectors.joining(",")));
  }

  /** Returns how a reader differs from this layout of a writer, or null if it is not known to. */
  public @Nullable String readAs(KryoLayout reader) {
    if (!isKryo() || !reader.isKryo() || isPrefixOf(reader) || reader.isPrefixOf(this)) {
      return null;
    }
    return (Objects.equals(
                versions.getLast().contentType(), reader.versions.getLast().contentType())
            ? "the sender's Kryo classes have other fields or enum constants, or it sends another"
                + " class"
            : "the sender has another list of Kryo classes")
        + "; register the same classes in the same order, and add new ones last";
  }

  private boolean isPrefixOf(KryoLayout other) {
    KryoVersion whole = versions.getLast();
    // Of a sender's shorter prefixes only the layout is known, so it must be compared.
    return other.versions.stream()
        .filter(prefix -> prefix.contentType() != null || whole.layout() != null)
        .anyMatch(whole::agreesWith);
  }

  @SuppressWarnings("unchecked") // That is the type of the field.
  private static List<KryoVersion> versionsOf(Codec<?> codec) {
    try {
      return (List<KryoVersion>)
          MethodHandles.privateLookupIn(KryoCodec.class, MethodHandles.lookup())
              .findVarHandle(KryoCodec.class, "versions", List.class)
              .get(codec);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("KryoCodec lacks the member that KryoLayout needs", e);
    }
  }
}
