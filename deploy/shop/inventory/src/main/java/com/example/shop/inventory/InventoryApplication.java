package com.example.shop.inventory;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** The inventory service. */
@SpringBootApplication
public class InventoryApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(InventoryApplication.class, args);
  }
}
