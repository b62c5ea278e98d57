package io.kaiku.spring;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.kaiku.json.SealedTypes;
import java.lang.reflect.Modifier;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.DeserializationProblemHandler;
import tools.jackson.databind.exc.InvalidDefinitionException;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.NamedType;
import tools.jackson.databind.jsontype.TypeIdResolver;
import tools.jackson.databind.module.SimpleModule;

/** Applies the convention of {@link SealedTypes} where the application's mapper has no other. */
final class Jackson3SealedTypes extends SimpleModule {
  private static final long serialVersionUID = 1;

  private final JsonMapper application;

  Jackson3SealedTypes(JsonMapper application) {
    super(Jackson3SealedTypes.class.getName());
    this.application = application;
  }

  @Override
  public void setupModule(SetupContext context) {
    context.appendAnnotationIntrospector(
        new NopAnnotationIntrospector() {
          @Override
          public JsonTypeInfo.@Nullable Value findPolymorphicTypeInfo(
              MapperConfig<?> config, Annotated annotated) {
            return appliesTo(annotated) ? SealedTypes.BY_NAME : null;
          }

          @Override
          public @Nullable List<NamedType> findSubtypes(
              MapperConfig<?> config, Annotated annotated) {
            return appliesTo(annotated) && !annotated.hasAnnotation(JsonSubTypes.class)
                ? SealedTypes.subtypesByName(annotated.getRawType()).entrySet().stream()
                    .map(entry -> new NamedType(entry.getValue(), entry.getKey()))
                    .toList()
                : null;
          }
        });
    context.addHandler(
        new DeserializationProblemHandler() {
          @Override
          public @Nullable JavaType handleMissingTypeId(
              DeserializationContext reading, JavaType base, TypeIdResolver names, String message) {
            JsonParser parser = reading.getParser();
            Class<?> found =
                parser.hasToken(JsonToken.VALUE_STRING)
                    ? SealedTypes.enumWith(base.getRawClass(), parser.getString())
                    : null;
            return found == null ? null : reading.constructType(found);
          }
        });
  }

  private boolean appliesTo(Annotated annotated) {
    return annotated instanceof AnnotatedClass
        && SealedTypes.isSealed(annotated.getRawType())
        && !annotated.hasAnnotation(JsonTypeInfo.class)
        && !findsSubtypes(annotated.getRawType());
  }

  /** Returns whether the mapper has its own way to read a sealed type, such as a deserialiser. */
  private boolean findsSubtypes(Class<?> sealed) {
    try {
      application.readValue("{}", sealed);
    } catch (RuntimeException e) {
      if (e instanceof InvalidDefinitionException) {
        return false;
      }
    }
    return Modifier.isAbstract(sealed.getModifiers());
  }
}
