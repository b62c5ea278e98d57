package io.kaiku.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the annotated methods and services among the singleton beans, and checks their signatures.
 */
final class HandlerScanner {
  final List<Annotated<KaikuListener>> listeners = new ArrayList<>();
  final List<Annotated<KaikuResponder>> responders = new ArrayList<>();
  final Map<Class<?>, Object> services = new LinkedHashMap<>();

  /** An annotated method, which is called through its bean's proxy so that transactions apply. */
  record Annotated<A>(A annotation, Object bean, Method method) {
    /** Returns whether the parameter is an envelope of the payload rather than the payload. */
    boolean takes(Class<?> envelope) {
      return method.getParameterTypes()[0] == envelope;
    }

    Type payloadType(Class<?> envelope) {
      ResolvableType parameter =
          ResolvableType.forMethodParameter(method, 0, AopProxyUtils.ultimateTargetClass(bean));
      ResolvableType payload = takes(envelope) ? parameter.getGeneric(0) : parameter;
      if (payload.resolve() == null) {
        throw new IllegalStateException(method + " does not declare the type of its payload");
      }
      return payload.hasGenerics() ? resolve(payload.getType()) : payload.toClass();
    }

    Type resultType() {
      return resolve(method.getGenericReturnType());
    }

    /** Replaces the type variables of an inherited method. */
    private Type resolve(Type type) {
      return GenericTypeResolver.resolveType(type, AopProxyUtils.ultimateTargetClass(bean));
    }

    @Nullable Object invoke(Object argument) throws Exception {
      try {
        return method.invoke(bean, argument);
      } catch (InvocationTargetException e) {
        ReflectionUtils.rethrowException(e.getTargetException());
        throw e;
      }
    }
  }

  HandlerScanner(ConfigurableListableBeanFactory beans) {
    for (String name : beans.getBeanNamesForType(Object.class, false, false)) {
      // The type decides whether a lazy bean has to be created.
      Class<?> type =
          beans.containsSingleton(name) && !beans.isFactoryBean(name)
              ? AopProxyUtils.ultimateTargetClass(beans.getBean(name))
              : beans.getType(name, false);
      if (type != null
          && AnnotationUtils.isCandidateClass(type, KaikuListener.class)
          && !type.getName().startsWith("org.springframework.")) {
        find(type, KaikuListener.class, () -> beans.getBean(name), listeners);
        find(type, KaikuResponder.class, () -> beans.getBean(name), responders);
        findServices(type, () -> beans.getBean(name));
      }
    }
    for (Annotated<KaikuResponder> responder : responders) {
      Class<?> result = responder.method.getReturnType();
      if (result == void.class || CompletionStage.class.isAssignableFrom(result)) {
        throw new IllegalStateException(
            responder.method
                + " must return the response itself; it runs on a virtual thread, and may block");
      }
    }
  }

  private static <A extends Annotation> void find(
      Class<?> type, Class<A> kind, Supplier<Object> bean, List<Annotated<A>> found) {
    MethodIntrospector.MetadataLookup<A> lookup =
        method -> AnnotatedElementUtils.findMergedAnnotation(method, kind);
    MethodIntrospector.selectMethods(type, lookup)
        .forEach(
            (method, annotation) -> {
              if (method.getParameterCount() != 1) {
                throw new IllegalStateException(
                    method
                        + " has @"
                        + kind.getSimpleName()
                        + ", so it must have exactly one parameter");
              }
              Object instance = bean.get();
              Method invocable = AopUtils.selectInvocableMethod(method, instance.getClass());
              ReflectionUtils.makeAccessible(invocable);
              found.add(new Annotated<>(annotation, instance, invocable));
            });
  }

  private void findServices(Class<?> type, Supplier<Object> bean) {
    KaikuService annotation = AnnotatedElementUtils.findMergedAnnotation(type, KaikuService.class);
    for (Class<?> served : annotation == null ? new Class<?>[0] : annotation.serves()) {
      if (!served.isAssignableFrom(type) || services.put(served, bean.get()) != null) {
        throw new IllegalStateException(
            type.getName()
                + " must implement "
                + served.getName()
                + ", and be the only bean that serves it");
      }
    }
  }
}
