package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Applies the convention of {@link SealedTypes}. Explicit annotations take precedence. */
final class SealedTypeIntrospector extends JacksonAnnotationIntrospector {
  private static final long serialVersionUID = 1;

  private final transient Predicate<Class<?>> namesSubtypes;

  SealedTypeIntrospector(Predicate<Class<?>> namesSubtypes) {
    this.namesSubtypes = namesSubtypes;
  }

  @Override
  public JsonTypeInfo.@Nullable Value findPolymorphicTypeInfo(
      MapperConfig<?> config, Annotated annotated) {
    JsonTypeInfo.Value explicit = super.findPolymorphicTypeInfo(config, annotated);
    return explicit == null
            && annotated instanceof AnnotatedClass
            && namesSubtypes.test(annotated.getRawType())
        ? SealedTypes.BY_NAME
        : explicit;
  }

  @Override
  public @Nullable List<NamedType> findSubtypes(Annotated annotated) {
    List<NamedType> explicit = super.findSubtypes(annotated);
    if (explicit != null || !SealedTypes.isSealed(annotated.getRawType())) {
      return explicit;
    }
    return SealedTypes.subtypesByName(annotated.getRawType()).entrySet().stream()
        .map(entry -> new NamedType(entry.getValue(), entry.getKey()))
        .toList();
  }
}
