package io.kaiku.telemetry.actor;

import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.telemetry.core.TelemetryCommand;
import io.kaiku.telemetry.core.TelemetryEvent;
import io.kaiku.telemetry.core.TelemetryMachine;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/** What differs between the actors of a reporter, a leader and a helper. It survives restarts. */
interface TelemetryRole {
  TelemetryMachine machine(ProtocolContext context) throws IOException;

  Carrier<TelemetryMessage> carrier();

  /** Returns the protocols that the role serves. */
  List<String> protocols();

  /** Handles an event of this role, in the actor. Any thread may use {@code machine}. */
  default void onEvent(TelemetryEvent event, Consumer<TelemetryCommand> machine) {}
}
