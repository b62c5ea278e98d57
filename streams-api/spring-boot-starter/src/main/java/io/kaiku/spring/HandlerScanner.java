package io.kaiku.spring;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Delivery;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.rpc.Request;
import java.lang.annotation.Annotation;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the annotated methods and services among the singleton beans, and checks their signatures.
 */
final class HandlerScanner {

  /** Types that wrap a payload. The JSON codec would decode an event as one with empty fields. */
  private static final List<Class<?>> ENVELOPES =
      List.of(Message.class, Request.class, Delivery.class, Scheduled.class);

  private static final List<Class<?>> ASYNCHRONOUS =
      List.of(CompletionStage.class, Future.class, Flow.Publisher.class, Publisher.class);

  private static final List<Class<? extends Annotation>> HANDLERS =
      List.of(
          KaikuListener.class,
          KaikuDurableListener.class,
          KaikuDeadLetterListener.class,
          KaikuResponder.class,
          KaikuLeader.class,
          KaikuEntityFactory.class,
          KaikuTimerListener.class);

  final List<Annotated<KaikuListener>> listeners = new ArrayList<>();
  final List<Annotated<KaikuDurableListener>> durableListeners = new ArrayList<>();
  final List<Annotated<KaikuDeadLetterListener>> deadLetterListeners = new ArrayList<>();
  final List<Annotated<KaikuResponder>> responders = new ArrayList<>();
  final List<Annotated<KaikuLeader>> leaders = new ArrayList<>();
  final List<Annotated<KaikuEntityFactory>> entityFactories = new ArrayList<>();
  final List<Annotated<KaikuTimerListener>> timerListeners = new ArrayList<>();
  final Map<Class<?>, Object> services = new LinkedHashMap<>();

  /** An annotated method, which is called through its bean's proxy so that transactions apply. */
  record Annotated<A extends Annotation>(A annotation, Object bean, Method method) {
    /** Returns whether the parameter is an envelope of the payload rather than the payload. */
    boolean takes(Class<?> envelope) {
      return method.getParameterTypes()[0] == envelope;
    }

    /** Returns the type of the only parameter. An error suggests the given envelope. */
    ResolvableType parameter(Class<?> envelope) {
      if (method.getParameterCount() != 1) {
        throw invalid(
            "has " + method.getParameterCount() + " parameters",
            "declare exactly one, which is the payload or a "
                + envelope.getSimpleName()
                + " of it");
      }
      return ResolvableType.forMethodParameter(method, 0, AopProxyUtils.ultimateTargetClass(bean));
    }

    /**
     * Checks the part of the parameter that is the payload, and returns the type to decode.
     *
     * @param validForms describes the valid parameters, for an error
     */
    Type payloadType(ResolvableType payload, String validForms) {
      Class<?> raw = payload.resolve();
      if (raw == null || isAny(raw, ENVELOPES)) {
        throw invalid(
            "cannot take " + method.getGenericParameterTypes()[0].getTypeName(),
            "declare the parameter as " + validForms);
      }
      if (!payload.hasGenerics()) {
        return raw;
      }
      // Spring would erase a type variable that stands for a generic type, such as List<Order>.
      return payload.getType() instanceof TypeVariable && !payload.hasUnresolvableGenerics()
          ? ResolvableType.forClassWithGenerics(raw, payload.getGenerics()).getType()
          : resolve(payload.getType());
    }

    Type requestType() {
      ResolvableType parameter = parameter(Request.class);
      return payloadType(
          takes(Request.class) ? parameter.getGeneric(0) : parameter,
          "the payload's type T, or as " + Request.class.getName() + "<T>");
    }

    /** Throws if the method would return before its work is done. */
    void requireSynchronous() {
      if (isAsync() || isAny(method.getReturnType(), ASYNCHRONOUS)) {
        throw invalid(
            "is asynchronous, so another replica could take over while it still works",
            "let it block until its work is done");
      }
    }

    boolean isAsync() {
      return AnnotatedElementUtils.hasAnnotation(method, Async.class)
          || AnnotatedElementUtils.hasAnnotation(
              AopProxyUtils.ultimateTargetClass(bean), Async.class);
    }

    Type resultType() {
      return resolve(method.getGenericReturnType());
    }

    /** Returns an error that adds the name of the method to a failure of its registration. */
    KaikuException rejected(KaikuException cause) {
      return new KaikuException.Misconfigured(
          cause.setting(),
          name() + " cannot be registered: " + StartFailureAnalyzer.problemOf(cause),
          cause.remedy(),
          cause);
    }

    KaikuException invalid(String problem, String remedy) {
      return new KaikuException.Misconfigured(
          "@" + annotation.annotationType().getSimpleName(), name() + " " + problem, remedy);
    }

    private String name() {
      return ClassUtils.getQualifiedMethodName(method, AopProxyUtils.ultimateTargetClass(bean));
    }

    /** Replaces the type variables of an inherited method. */
    private Type resolve(Type type) {
      return GenericTypeResolver.resolveType(type, AopProxyUtils.ultimateTargetClass(bean));
    }

    /** Passes as many of the arguments as the method takes. */
    @Nullable Object invoke(Object... arguments) throws Exception {
      try {
        return method.invoke(bean, Arrays.copyOf(arguments, method.getParameterCount()));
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
      if (type != null && isCandidate(type)) {
        find(type, KaikuListener.class, () -> beans.getBean(name), listeners);
        find(type, KaikuDurableListener.class, () -> beans.getBean(name), durableListeners);
        find(type, KaikuDeadLetterListener.class, () -> beans.getBean(name), deadLetterListeners);
        find(type, KaikuResponder.class, () -> beans.getBean(name), responders);
        find(type, KaikuLeader.class, () -> beans.getBean(name), leaders);
        find(type, KaikuEntityFactory.class, () -> beans.getBean(name), entityFactories);
        find(type, KaikuTimerListener.class, () -> beans.getBean(name), timerListeners);
        findServices(type, () -> beans.getBean(name));
      }
    }
    rejectOtherScopes(beans);
    // All signatures are checked before the first handler starts.
    listeners.forEach(ListenerSignature::ofLive);
    durableListeners.forEach(ListenerSignature::ofDurable);
    deadLetterListeners.forEach(ListenerSignature::ofDeadLetters);
    leaders.forEach(OwnerStarter::checkLeader);
    entityFactories.forEach(OwnerStarter::checkFactory);
    timerListeners.forEach(OwnerStarter::valueTypeOf);
    for (Annotated<KaikuResponder> responder : responders) {
      var unused = responder.requestType();
      Class<?> result = responder.method.getReturnType();
      if (result == void.class || isAny(result, ASYNCHRONOUS)) {
        throw responder.invalid(
            "returns " + result.getSimpleName(),
            "return the response itself; the method may block");
      }
    }
  }

  /** Rejects the handlers that would never be called. A scoped proxy is itself a singleton. */
  private void rejectOtherScopes(ConfigurableListableBeanFactory beans) {
    for (String name : beans.getBeanDefinitionNames()) {
      var definition = beans.getMergedBeanDefinition(name);
      if (definition.isSingleton()
          || definition.isAbstract()
          || ScopedProxyUtils.isScopedTarget(name)) {
        continue;
      }
      Class<?> type = beans.getType(name, false);
      if (type != null
          && hasHandlers(type)
          && beans.getBeanNamesForType(type, false, false).length == 0) {
        throw new KaikuException.Misconfigured(
            "scope",
            "the bean "
                + name
                + " has the scope "
                + definition.getScope()
                + ", so its Kaiku handlers would never be called",
            "move them to a singleton bean");
      }
    }
  }

  /** Returns whether a class has one of Kaiku's annotations. */
  static boolean hasHandlers(Class<?> type) {
    ReflectionUtils.MethodFilter isHandler =
        method ->
            HANDLERS.stream().anyMatch(kind -> AnnotatedElementUtils.hasAnnotation(method, kind));
    return isCandidate(type)
        && (AnnotatedElementUtils.hasAnnotation(type, KaikuService.class)
            || !MethodIntrospector.selectMethods(type, isHandler).isEmpty());
  }

  private static boolean isCandidate(Class<?> type) {
    return AnnotationUtils.isCandidateClass(type, KaikuListener.class)
        && !type.getName().startsWith("org.springframework.");
  }

  private static boolean isAny(Class<?> type, List<Class<?>> supertypes) {
    return supertypes.stream().anyMatch(supertype -> supertype.isAssignableFrom(type));
  }

  private static <A extends Annotation> void find(
      Class<?> type, Class<A> kind, Supplier<Object> bean, List<Annotated<A>> found) {
    MethodIntrospector.MetadataLookup<A> lookup =
        method -> AnnotatedElementUtils.findMergedAnnotation(method, kind);
    MethodIntrospector.selectMethods(type, lookup)
        .forEach(
            (method, annotation) -> {
              Object instance = bean.get();
              Method invocable = AopUtils.selectInvocableMethod(method, instance.getClass());
              ReflectionUtils.makeAccessible(invocable);
              found.add(new Annotated<>(annotation, instance, invocable));
            });
  }

  private void findServices(Class<?> type, Supplier<Object> bean) {
    KaikuService annotation = AnnotatedElementUtils.findMergedAnnotation(type, KaikuService.class);
    if (annotation != null && annotation.serves().length == 0) {
      throw new KaikuException.Misconfigured(
          "@KaikuService", type.getName() + " serves no interface", "list them in serves");
    }
    for (Class<?> served : annotation == null ? new Class<?>[0] : annotation.serves()) {
      if (!served.isAssignableFrom(type)) {
        throw new KaikuException.Misconfigured(
            "@KaikuService",
            type.getName() + " does not implement " + served.getName(),
            "implement the interface, or remove it from the annotation");
      }
      Object other = services.put(served, bean.get());
      if (other != null) {
        throw new KaikuException.Misconfigured(
            "@KaikuService",
            type.getName()
                + " and "
                + AopProxyUtils.ultimateTargetClass(other).getName()
                + " both serve "
                + served.getName(),
            "serve an interface with one bean");
      }
    }
  }
}
