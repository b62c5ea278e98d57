package io.kaiku.json;

import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.PropertyName;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.deser.impl.PropertyValueBuffer;
import com.fasterxml.jackson.databind.deser.std.StdValueInstantiator;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedConstructor;
import com.fasterxml.jackson.databind.introspect.AnnotatedParameter;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Gives a missing property of a Kotlin class its default value instead of null or zero. Jackson's
 * Kotlin module does that too, but an application with Jackson 3 has no such module for Jackson 2.
 *
 * <p>For a constructor with defaults, the Kotlin compiler generates a second one. It has the same
 * parameters, then one bit for each omitted argument in masks of 32 bits, and then a marker. It
 * ignores the bit of a parameter that has no default.
 */
final class KotlinDefaults extends BeanDeserializerModifier {
  private static final long serialVersionUID = 1;
  private static final String MARKER = "kotlin.jvm.internal.DefaultConstructorMarker";

  private KotlinDefaults() {}

  static SimpleModule module() {
    return new SimpleModule(KotlinDefaults.class.getName()) {
      private static final long serialVersionUID = 1;

      @Override
      public void setupModule(SetupContext context) {
        context.addBeanDeserializerModifier(new KotlinDefaults());
        context.appendAnnotationIntrospector(new FlagAliases());
      }
    };
  }

  @Override
  public BeanDeserializerBuilder updateBuilder(
      DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
    ValueInstantiator creator = builder.getValueInstantiator();
    // A subclass belongs to the Kotlin module or to the application.
    if (creator.getClass() == StdValueInstantiator.class
        && creator.getWithArgsCreator() instanceof AnnotatedConstructor declared) {
      for (Constructor<?> candidate : bean.getBeanClass().getDeclaredConstructors()) {
        if (suppliesDefaults(candidate, declared.getAnnotated()) && candidate.trySetAccessible()) {
          builder.setValueInstantiator(new Instantiator((StdValueInstantiator) creator, candidate));
        }
      }
    }
    return builder;
  }

  static boolean isKotlin(Class<?> type) {
    return Arrays.stream(type.getAnnotations())
        .anyMatch(each -> each.annotationType().getName().equals("kotlin.Metadata"));
  }

  private static boolean suppliesDefaults(Constructor<?> candidate, Constructor<?> declared) {
    Class<?>[] types = candidate.getParameterTypes();
    int count = declared.getParameterCount();
    int marker = count + Math.ceilDiv(count, Integer.SIZE);
    return types.length == marker + 1
        && types[marker].getName().equals(MARKER)
        && Arrays.equals(Arrays.copyOf(types, count), declared.getParameterTypes())
        && Arrays.stream(types, count, marker).allMatch(int.class::equals);
  }

  /** Jackson writes {@code isActive} as {@code active}, which must not count as missing. */
  private static final class FlagAliases extends NopAnnotationIntrospector {
    private static final long serialVersionUID = 1;
    private static final Pattern FLAG = Pattern.compile("is(\\p{Lu}+)(.*)");

    @Override
    public @Nullable List<PropertyName> findPropertyAliases(Annotated member) {
      if (member instanceof AnnotatedParameter parameter
          && parameter.getMember() instanceof Constructor<?> constructor
          && isKotlin(parameter.getDeclaringClass())) {
        Matcher name = FLAG.matcher(constructor.getParameters()[parameter.getIndex()].getName());
        if (name.matches()) {
          return List.of(new PropertyName(name.group(1).toLowerCase(Locale.ROOT) + name.group(2)));
        }
      }
      return null;
    }
  }

  private static final class Instantiator extends StdValueInstantiator {
    private static final long serialVersionUID = 1;

    private final transient Constructor<?> withDefaults;

    /** The indexes of the primitive parameters that are known to have a default. */
    private final transient Set<Integer> defaulted = ConcurrentHashMap.newKeySet();

    Instantiator(StdValueInstantiator standard, Constructor<?> withDefaults) {
      super(standard);
      this.withDefaults = withDefaults;
    }

    @Override
    public Object createFromObjectWith(
        DeserializationContext context,
        SettableBeanProperty[] properties,
        PropertyValueBuffer values)
        throws IOException {
      int[] masks = new int[Math.ceilDiv(properties.length, Integer.SIZE)];
      for (int i = 0; i < properties.length; i++) {
        if (!values.hasParameter(properties[i]) && properties[i].getInjectableValueId() == null) {
          masks[i / Integer.SIZE] |= 1 << (i % Integer.SIZE);
        }
      }
      Object[] arguments =
          Arrays.copyOf(values.getParameters(properties), withDefaults.getParameterCount());
      for (int i = 0; i < masks.length; i++) {
        arguments[properties.length + i] = masks[i];
      }
      Object value;
      try {
        value = withDefaults.newInstance(arguments);
      } catch (ReflectiveOperationException e) {
        throw rewrapCtorProblem(context, e);
      }
      for (int i = 0; i < properties.length; i++) {
        if ((masks[i / Integer.SIZE] & (1 << (i % Integer.SIZE))) != 0
            && properties[i].getType().isPrimitive()
            && !properties[i].isIgnorable()
            && !defaulted.contains(i)) {
          requireDefault(properties[i].getName(), i, arguments, value);
        }
      }
      return value;
    }

    /**
     * Fails unless an omitted primitive has a default. Only the code of the constructor shows that:
     * with a default, it ignores the argument.
     */
    private void requireDefault(String name, int index, Object[] arguments, Object value) {
      Object[] others = arguments.clone();
      others[index] =
          arguments[index] instanceof Boolean
              ? true
              : arguments[index] instanceof Character ? (Object) 'a' : (Object) (byte) 1;
      String problem =
          "the property " + name + " is missing; give it a default value, or make it nullable";
      try {
        Object other = withDefaults.newInstance(others);
        for (Field field : JavaTypes.fieldsOf(value.getClass())) {
          if (field.getType() == withDefaults.getParameterTypes()[index]
              && JavaTypes.open(field)
              && field.get(value).equals(arguments[index])
              && !field.get(other).equals(arguments[index])) {
            throw new ChangedValueException(problem);
          }
        }
      } catch (ReflectiveOperationException e) {
        throw new ChangedValueException(problem, e);
      }
      defaulted.add(index);
    }
  }
}
