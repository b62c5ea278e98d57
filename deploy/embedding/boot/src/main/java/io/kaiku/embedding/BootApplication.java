package io.kaiku.embedding;

import io.kaiku.streams.bus.EventBus;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.reactive.function.client.WebClient;

/** A WebFlux application with a bus as a bean. It exchanges events and serves one request. */
@SpringBootApplication
@RestController
public class BootApplication {

  @Bean
  EventBus eventBus(@Value("${bus.listen}") String listen) {
    return EventBus.builder().listen(listen).startBlocking();
  }

  @GetMapping("/ping")
  String ping() {
    return "pong";
  }

  public static void main(String[] args) {
    try (ConfigurableApplicationContext context =
        SpringApplication.run(BootApplication.class, args)) {
      Exchange.with(context.getBean(EventBus.class));
      String port = context.getEnvironment().getRequiredProperty("local.server.port");
      String response =
          WebClient.create("http://127.0.0.1:" + port)
              .get()
              .uri("/ping")
              .retrieve()
              .bodyToMono(String.class)
              .block(Duration.ofSeconds(60));
      System.out.println("WebFlux responded with " + response);
    }
  }
}
