package com.example.shop.billing;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** The billing service. */
@SpringBootApplication
public class BillingApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(BillingApplication.class, args);
  }
}
