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
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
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
          && Arrays.stream(parameter.getDeclaringClass().getAnnotations())
              .anyMatch(each -> each.annotationType().getName().equals("kotlin.Metadata"))) {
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
      try {
        return withDefaults.newInstance(arguments);
      } catch (ReflectiveOperationException e) {
        throw rewrapCtorProblem(context, e);
      }
    }
  }
}
