package io.kaiku.streams.bus;

import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test a new network, in which the service "admin" has applied a policy. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class PolicyFixture {
  @AutoClose final TestBuses buses = new TestBuses();
  TestServices network;
  Path directory;
  EventBus admin;

  private final String policy;

  PolicyFixture(String policy) {
    this.policy = policy;
  }

  @BeforeEach
  void startAdmin(@TempDir Path temporary) throws Exception {
    directory = temporary;
    network = new TestServices(buses, directory);
    admin = network.start("admin", "");
    TestServices.apply(admin, policy);
  }

  @AfterEach
  void stopBuses() {
    buses.stopAll();
  }
}
