package com.example.shop.keeper;

import io.kaiku.spring.EventBusCustomizer;
import io.kaiku.streams.Keys;
import java.nio.file.Path;
import java.util.List;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** A keeper of the orders. Its properties name the topic and the directory. */
@SpringBootApplication
public class KeeperApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(KeeperApplication.class, args);
  }

  /**
   * Lists one keeper for each data centre. They share a directory of keys, so that the shop needs
   * no PeerIds in its files. If you know them in advance, set {@code kaiku.bus.durable.keepers}
   * instead.
   */
  @Bean
  EventBusCustomizer keepers(
      @Value("${shop.keys}") String keys, @Value("${shop.keepers}") List<String> dataCentres) {
    return builder -> {
      for (String dataCentre : dataCentres) {
        var id = Keys.plain(Path.of(keys, dataCentre + ".key")).loadOrCreate().peerId();
        builder.config("kaiku.durable.topic.keepers.%s = [\"%s\"]".formatted(dataCentre, id));
      }
    };
  }
}
