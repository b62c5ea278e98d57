package io.kaiku.spring;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.springframework.beans.factory.config.BeanPostProcessor;

/** Reports the beans with handlers that are created too late to be started, once for each class. */
final class LateHandlers implements BeanPostProcessor {
  private final Set<Class<?>> checked = ConcurrentHashMap.newKeySet();
  private final Consumer<String> log;

  LateHandlers(Consumer<String> log) {
    this.log = log;
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (checked.add(bean.getClass()) && HandlerScanner.hasHandlers(bean.getClass())) {
      log.accept(
          "the handlers of the bean "
              + name
              + " do not run, because it was created after the start; make it a singleton whose"
              + " @Bean method returns "
              + bean.getClass().getName());
    }
    return bean;
  }
}
