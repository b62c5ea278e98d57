package io.kaiku.spring;

import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.micrometer.observation.ObservationRegistry;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;

/**
 * Makes Micrometer the observer of the bus, unless that already has one. It waits until all beans
 * exist, because the handlers of the registry may need the bus.
 */
final class ObserverInstaller implements SmartInitializingSingleton, DisposableBean {
  private final EventBus bus;
  private final ObjectProvider<ObservationRegistry> registry;
  private volatile Registration installed = () -> {};

  ObserverInstaller(EventBus bus, ObjectProvider<ObservationRegistry> registry) {
    this.bus = bus;
    this.registry = registry;
  }

  @Override
  public void afterSingletonsInstantiated() {
    registry.ifAvailable(
        found -> installed = bus.peer().runtime().observe(new MicrometerObserver(found)));
  }

  @Override
  public void destroy() {
    installed.close();
  }
}
