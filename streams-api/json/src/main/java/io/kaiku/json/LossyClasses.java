package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonBackReference;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.AbstractDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.ser.PropertyWriter;
import java.lang.annotation.Annotation;
import java.time.ZonedDateTime;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Recognises, from their definition, the classes that Kaiku's mapper may not read back intact. */
final class LossyClasses {
  private LossyClasses() {}

  /** Returns whether the values of a class that is written as a bean need a check. */
  static boolean mayLoseContent(BeanDescription bean, JsonSerializer<?> serializer) {
    Class<?> type = bean.getBeanClass();
    DeserializationContext context = newContext();
    try {
      if (!(context.findContextualValueDeserializer(bean.getType(), null)
          instanceof BeanDeserializerBase deserializer)) {
        return false; // The application has supplied a deserialiser.
      }
      if (!hasCreator(deserializer)
          || JavaTypes.hasAnnotation(type, LossyClasses::isIgnoredOrRefused)) {
        return true;
      }
      int restored = bean.getIgnoredPropertyNames().size();
      for (Iterator<PropertyWriter> written = serializer.properties(); written.hasNext(); ) {
        SettableBeanProperty property = deserializer.findProperty(written.next().getName());
        if (property != null) {
          restored++;
          if (hasLossyPart(property.getType(), context)) {
            return true;
          }
        }
      }
      return restored
          < JavaTypes.fieldsOf(type).stream()
              .filter(field -> !field.isAnnotationPresent(JsonBackReference.class))
              .count();
    } catch (JsonMappingException | RuntimeException e) {
      return true;
    }
  }

  /**
   * Returns whether all fields of a class are written, but no value can be created from them.
   * Subscribers then either declare another class or fail, so none receives a wrong value.
   */
  static boolean isWriteOnly(BeanDescription bean, JsonSerializer<?> serializer) {
    Set<String> written = new HashSet<>();
    serializer.properties().forEachRemaining(property -> written.add(property.getName()));
    Set<String> fields = new HashSet<>();
    JavaTypes.fieldsOf(bean.getBeanClass()).forEach(field -> fields.add(field.getName()));
    bean.findProperties().stream()
        .filter(property -> written.contains(property.getName()))
        .forEach(property -> fields.remove(property.getInternalName()));
    try {
      return fields.isEmpty()
          && newContext().findContextualValueDeserializer(bean.getType(), null)
              instanceof BeanDeserializerBase deserializer
          && !hasCreator(deserializer);
    } catch (JsonMappingException | RuntimeException e) {
      return false;
    }
  }

  /**
   * Returns the sealed ancestor that a class extends through a non-sealed type. That ancestor does
   * not list the class among its permitted subtypes.
   */
  static Optional<Class<?>> openAncestorOf(Class<?> type) {
    return SealedTypes.rootOf(type) != type
        ? Optional.empty()
        : JavaTypes.parentsOf(type)
            .flatMap(
                parent ->
                    SealedTypes.rootOf(parent) != parent
                        ? Stream.<Class<?>>of(SealedTypes.rootOf(parent))
                        : openAncestorOf(parent).stream())
            .findFirst();
  }

  private static boolean hasCreator(BeanDeserializerBase deserializer) {
    ValueInstantiator creator = deserializer.getValueInstantiator();
    return creator.canCreateUsingDefault() || creator.canCreateFromObjectWith();
  }

  private static boolean hasLossyPart(JavaType type, DeserializationContext context)
      throws JsonMappingException {
    for (JavaType part : JavaTypes.partsOf(type).toList()) {
      // A ZonedDateTime is written with its offset, but without its region.
      if (part.hasRawClass(ZonedDateTime.class)
          || context.findRootValueDeserializer(part) instanceof AbstractDeserializer) {
        return true;
      }
    }
    return false;
  }

  private static boolean isIgnoredOrRefused(Annotation annotation) {
    return annotation instanceof JsonTypeInfo info
        ? info.use() == JsonTypeInfo.Id.CLASS || info.use() == JsonTypeInfo.Id.MINIMAL_CLASS
        : annotation.annotationType().getName().startsWith("tools.jackson.");
  }

  private static DeserializationContext newContext() {
    ObjectMapper mapper = Jackson2Mapping.DEFAULT_MAPPER;
    return ((DefaultDeserializationContext) mapper.getDeserializationContext())
        .createDummyInstance(mapper.getDeserializationConfig());
  }
}
