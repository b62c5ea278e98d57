package io.kaiku.json;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** Compares the properties that two mappers give to a type and to the classes of its fields. */
final class PropertyComparison {
  private final JsonMapping first;
  private final JsonMapping second;
  private final Set<Class<?>> visited = new HashSet<>();
  private final Set<String> firstNames = new HashSet<>();
  private final Set<String> secondNames = new HashSet<>();
  private boolean different;
  private boolean uncertain;

  private PropertyComparison(JsonMapping first, JsonMapping second) {
    this.first = first;
    this.second = second;
  }

  static PropertyComparison of(Type type, JsonMapping first, JsonMapping second) {
    var comparison = new PropertyComparison(first, second);
    comparison.visit(type);
    return comparison;
  }

  /** Returns whether all properties are known to be the same. */
  boolean isSame() {
    return !different && !uncertain;
  }

  /** Returns 1 if only the first mapper uses a name, -1 if only the second does, and else 0. */
  int vote(String name) {
    return (firstNames.contains(name) ? 1 : 0) - (secondNames.contains(name) ? 1 : 0);
  }

  private void visit(Type type) {
    for (JavaType part : JavaTypes.partsOf(JavaTypes.resolve(type)).toList()) {
      Class<?> raw = part.getRawClass();
      boolean hasProperties =
          !(JavaTypes.isJdk(raw)
              || part.isContainerType()
              || part.isEnumType()
              || part.isTypeOrSubTypeOf(JsonNode.class)
              || Jackson3Trees.isTree(raw));
      if (hasProperties && visited.add(raw)) {
        compare(raw);
        SealedTypes.subtypesOf(raw).forEach(this::visit);
        JavaTypes.fieldsOf(raw).forEach(field -> visit(field.getGenericType()));
        Optional.ofNullable(raw.getGenericSuperclass()).ifPresent(this::visitArguments);
      }
    }
  }

  private void visitArguments(Type superclass) {
    JavaTypes.resolve(superclass).getBindings().getTypeParameters().forEach(this::visit);
  }

  private void compare(Class<?> type) {
    boolean isAbstract = Modifier.isAbstract(type.getModifiers());
    uncertain |=
        (!type.isSealed() && (isAbstract || type.isAnnotationPresent(JsonSubTypes.class)))
            || JavaTypes.hasAnnotation(type, JavaTypes::isVersionSpecific);
    try {
      if (!isAbstract) {
        Set<String> names = first.properties(type).keySet();
        Set<String> otherNames = second.properties(type).keySet();
        firstNames.addAll(names);
        secondNames.addAll(otherNames);
        different |= !names.equals(otherNames);
      }
    } catch (IOException | RuntimeException e) {
      uncertain = true;
    }
  }
}
