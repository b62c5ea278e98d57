package io.kaiku.spring;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.beans.factory.config.BeanPostProcessor;

/** Refuses the beans with handlers that are created too late for those to be started. */
final class LateHandlers implements BeanPostProcessor {
  private final Map<Class<?>, Boolean> hasHandlers = new ConcurrentHashMap<>();

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (hasHandlers.computeIfAbsent(bean.getClass(), HandlerScanner::hasHandlers)) {
      throw new BeanCreationException(
          name,
          "its handlers would not run, because it is created after the start; make it a singleton"
              + " whose @Bean method returns "
              + bean.getClass().getName());
    }
    return bean;
  }
}
