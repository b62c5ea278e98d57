package io.kaiku.examples;

import io.kaiku.leaf.Leaf;
import java.io.IOException;
import java.nio.file.Path;

/** The leaf of the manual's page on small devices. It runs once each time that the device wakes. */
public final class Thermostat {
  private Thermostat() {}

  /** Takes the leaf's directory and the address of its uplink server. */
  public static void main(String[] arguments) throws IOException {
    Path directory = Path.of(arguments[0]);
    String server = arguments[1];
    try (Leaf leaf =
        Leaf.builder(directory)
            .gateways(server)
            .subscribe("commands", event -> System.out.println("set to " + event.text()))
            .open()) {
      try {
        leaf.publish("readings", "21.5");
      } finally {
        leaf.sync(); // also if the outbox is full, because only a sync makes room
      }
    }
  }
}
