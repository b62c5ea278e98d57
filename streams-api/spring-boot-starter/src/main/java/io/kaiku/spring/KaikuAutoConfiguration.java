package io.kaiku.spring;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.micrometer.observation.ObservationRegistry;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Creates the bus and the beans around it. Declare an {@link EventBus} bean to use another bus, as
 * in a test. The topic of each {@link TopicDefinition} bean is declared before the listeners start.
 */
@AutoConfiguration
@EnableConfigurationProperties(KaikuProperties.class)
public class KaikuAutoConfiguration {
  static final String SPRING_JDBC = "org.springframework.jdbc.core.JdbcTemplate";

  @Bean
  @ConditionalOnMissingBean
  EventBus kaikuEventBus(
      KaikuProperties properties,
      ConfigurableEnvironment environment,
      ObjectProvider<EventBusCustomizer> customizers) {
    return new BusFactory(properties, environment).start(customizers.orderedStream().toList());
  }

  @Bean
  @ConditionalOnMissingBean
  CodecResolver kaikuCodecResolver(PayloadCodecs codecs) {
    return codecs.defaults();
  }

  @Bean
  PayloadCodecs kaikuPayloadCodecs(ConfigurableApplicationContext context) {
    return new PayloadCodecs(context);
  }

  @Bean
  ObserverInstaller kaikuObservations(EventBus bus, ObjectProvider<ObservationRegistry> registry) {
    return new ObserverInstaller(bus, registry);
  }

  @Bean
  @ConditionalOnMissingBean
  KaikuTemplate kaikuTemplate(EventBus bus, PayloadCodecs codecs) {
    return new KaikuTemplate(bus, codecs);
  }

  @Bean
  DurableConsumers kaikuDurableConsumers() {
    return new DurableConsumers();
  }

  @Bean
  TopicDeclarations kaikuTopicDeclarations(
      EventBus bus, ObjectProvider<TopicDefinition> beans, KaikuProperties properties) {
    return new TopicDeclarations(
        beans.orderedStream().toList(),
        TopicDeclarations.definitionsIn(properties.getDurable()),
        topic -> bus.catalogue().declare(topic));
  }

  @Bean
  KaikuLifecycle kaikuLifecycle(
      ConfigurableApplicationContext context,
      EventBus bus,
      PayloadCodecs codecs,
      DurableConsumers consumers,
      KaikuProperties properties) {
    if (!context.containsBean("kaikuEventBus")) {
      BusFactory.rejectUnapplied(properties, bus);
    }
    return new KaikuLifecycle(context, bus, codecs, consumers);
  }

  @Bean
  BusHealth kaikuBusHealth(
      EventBus bus,
      DurableConsumers consumers,
      TopicDeclarations declarations,
      KaikuProperties properties) {
    return new BusHealth(bus, consumers, declarations, !properties.getSeeds().isEmpty());
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  static class HealthOfBoot3 {
    @Bean
    @ConditionalOnMissingBean(name = "kaikuHealthIndicator")
    HealthIndicator kaikuHealthIndicator(BusHealth health) {
      return () -> Health.status(health.status()).withDetails(health.details()).build();
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  static class HealthOfBoot4 {
    @Bean
    @ConditionalOnMissingBean(name = "kaikuHealthIndicator")
    org.springframework.boot.health.contributor.HealthIndicator kaikuHealthIndicator(
        BusHealth health) {
      return () ->
          org.springframework.boot.health.contributor.Health.status(health.status())
              .withDetails(health.details())
              .build();
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
  static class Meters {
    @Bean
    BusMeters kaikuMeters(EventBus bus, BusHealth health) {
      return new BusMeters(bus, health);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = SPRING_JDBC)
  static class Jdbc {
    @Bean
    @ConditionalOnMissingBean(KaikuOutbox.class)
    TransactionalOutbox kaikuOutbox(
        KaikuProperties properties, BeanFactory beans, EventBus bus, PayloadCodecs codecs) {
      return new TransactionalOutbox(properties.getDurable().getOutbox(), beans, bus, codecs);
    }
  }
}
