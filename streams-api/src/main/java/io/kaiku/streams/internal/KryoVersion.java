package io.kaiku.streams.internal;

import io.kaiku.json.JavaTypes;
import io.kaiku.kernel.text.ContentTypes;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * The hashes of one list of Kryo classes. A hash is null if the sender has not declared it.
 *
 * @param contentType the content type, which includes the hash of the classes' simple names
 * @param fields the hash of their fields and enum constants
 * @param layout the hash of all that, of the event class, and of the type arguments of the fields
 */
public record KryoVersion(
    @Nullable String contentType, @Nullable String fields, @Nullable String layout) {
  private static final Pattern QUALIFIER = Pattern.compile("[\\w$.]+[.$]");

  /** Returns the hashes of the classes that the codec of an event class has registered. */
  public static KryoVersion of(Class<?> event, List<Class<?>> classes) {
    List<String> names = classes.stream().map(Class::getSimpleName).toList();
    List<List<String>> generic =
        membersOf(
            classes,
            field -> QUALIFIER.matcher(field.getGenericType().getTypeName()).replaceAll(""));
    var layout = new CRC32();
    layout.update((event.getSimpleName() + names + generic).getBytes(StandardCharsets.UTF_8));
    return new KryoVersion(
        ContentTypes.KRYO + Integer.toHexString(names.hashCode()),
        Integer.toHexString(
            membersOf(classes, field -> field.getType().getSimpleName()).hashCode()),
        Long.toHexString(layout.getValue()));
  }

  /** Returns whether no hash that both versions have differs. */
  public boolean agreesWith(KryoVersion other) {
    return agree(contentType, other.contentType)
        && agree(fields, other.fields)
        && agree(layout, other.layout);
  }

  private static boolean agree(@Nullable String first, @Nullable String second) {
    return first == null || second == null || first.equals(second);
  }

  private static List<List<String>> membersOf(
      List<Class<?>> classes, Function<Field, String> typeName) {
    return classes.stream().map(type -> membersOf(type, typeName)).toList();
  }

  /** Returns what Kryo identifies only by position: enum constants, or fields sorted by name. */
  private static List<String> membersOf(Class<?> type, Function<Field, String> typeName) {
    if (JavaTypes.isJdk(type)) {
      return List.of(); // Their private fields differ between JDKs.
    }
    return type.isEnum()
        ? Stream.of(type.getEnumConstants()).map(constant -> ((Enum<?>) constant).name()).toList()
        : JavaTypes.fieldsOf(type).stream()
            .map(field -> field.getName() + " " + typeName.apply(field))
            .sorted()
            .toList();
  }
}
