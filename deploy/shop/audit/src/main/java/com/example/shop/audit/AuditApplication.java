package com.example.shop.audit;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** The audit service. */
@SpringBootApplication
public class AuditApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(AuditApplication.class, args);
  }
}
