package io.kaiku.json;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JacksonInject;
import com.fasterxml.jackson.annotation.JsonBackReference;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIgnoreType;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.io.IOException;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Recognises the fields that an application leaves out of its JSON on purpose. */
final class HiddenFields {
  private HiddenFields() {}

  /** Returns whether annotations, mix-ins or the mapper's modules hide a field of a class. */
  static boolean isHidden(Field field, Class<?> type, @Nullable JsonMapping mapping) {
    return isAnnotated(field, type, mapping)
        || (mapping != null && isRemoved(field, type, mapping));
  }

  /** Returns whether an annotation of the class or of a mix-in hides a field. */
  static boolean isAnnotated(Field field, Class<?> type, @Nullable JsonMapping mapping) {
    List<Class<?>> sources = sourcesOf(type, mapping).toList();
    return sourcesOf(field.getType(), mapping)
            .anyMatch(source -> source.isAnnotationPresent(JsonIgnoreType.class))
        || sources.stream().anyMatch(source -> excludes(source, field))
        || sources.stream()
            .flatMap(source -> membersOf(source, field))
            .flatMap(member -> Arrays.stream(member.getAnnotations()))
            .anyMatch(HiddenFields::hides);
  }

  /** Returns whether a class, or a field that holds its values, lists a field as ignored. */
  static boolean excludes(AnnotatedElement source, Field field) {
    JsonIgnoreProperties ignored = source.getAnnotation(JsonIgnoreProperties.class);
    JsonIncludeProperties included = source.getAnnotation(JsonIncludeProperties.class);
    return (ignored != null && lists(ignored.value(), field))
        || (included != null && !lists(included.value(), field));
  }

  /** Returns whether the mapper omits a field that Jackson writes by default. */
  private static boolean isRemoved(Field field, Class<?> type, JsonMapping mapping) {
    boolean isPublic =
        Modifier.isPublic(field.getModifiers())
            || type.isRecord()
            || Arrays.stream(type.getMethods())
                .filter(method -> method.getParameterCount() == 0)
                .filter(method -> !method.getName().equals(field.getName()))
                .anyMatch(method -> JavaTypes.isMemberOf(method.getName(), field));
    List<String> written = writtenMembers(type, mapping);
    return isPublic
        && !written.isEmpty()
        && written.stream().noneMatch(member -> JavaTypes.isMemberOf(member, field));
  }

  /**
   * Returns the fields and getters that a mapper writes, or none for a custom form. An unknown
   * library is assumed to write the public ones.
   */
  static List<String> writtenMembers(Class<?> type, @Nullable JsonMapping mapping) {
    if (mapping == null) {
      return Stream.<Member>concat(
              Arrays.stream(type.getFields()),
              Arrays.stream(type.getMethods()).filter(method -> method.getName().startsWith("get")))
          .filter(member -> member.getDeclaringClass() != Object.class)
          .filter(member -> !Modifier.isStatic(member.getModifiers()))
          .map(Member::getName)
          .toList();
    }
    try {
      return mapping.properties(type).values().stream().filter(name -> !name.isEmpty()).toList();
    } catch (IOException | RuntimeException unsupported) {
      return List.of(); // Writing a value reports the cause.
    }
  }

  private static boolean hides(Annotation annotation) {
    return switch (annotation) {
      case JsonIgnore ignore -> ignore.value();
      case JsonProperty property ->
          property.access() == JsonProperty.Access.READ_ONLY
              || property.access() == JsonProperty.Access.WRITE_ONLY;
      default ->
          annotation instanceof JsonBackReference
              || annotation instanceof JacksonInject
              || (annotation.annotationType().isAnnotationPresent(JacksonAnnotationsInside.class)
                  && Arrays.stream(annotation.annotationType().getAnnotations())
                      .anyMatch(HiddenFields::hides));
    };
  }

  private static boolean lists(String[] names, Field field) {
    JsonProperty renamed = field.getAnnotation(JsonProperty.class);
    return Arrays.stream(names)
        .anyMatch(
            name ->
                JavaTypes.isMemberOf(Shape.withoutCase(name), field)
                    || (renamed != null && renamed.value().equals(name)));
  }

  /** Returns a class, its supertypes and their mix-ins. */
  private static Stream<Class<?>> sourcesOf(Class<?> type, @Nullable JsonMapping mapping) {
    Class<?> mixIn = mapping == null ? null : mapping.mixInOf(type);
    return Stream.concat(
        Stream.concat(Stream.of(type), mixIn == null ? Stream.empty() : sourcesOf(mixIn, null)),
        JavaTypes.parentsOf(type).flatMap(parent -> sourcesOf(parent, mapping)));
  }

  private static Stream<AnnotatedElement> membersOf(Class<?> source, Field field) {
    return Stream.<Member>concat(
            Arrays.stream(source.getDeclaredFields()), Arrays.stream(source.getDeclaredMethods()))
        .filter(member -> JavaTypes.isMemberOf(member.getName(), field))
        .map(AnnotatedElement.class::cast);
  }
}
