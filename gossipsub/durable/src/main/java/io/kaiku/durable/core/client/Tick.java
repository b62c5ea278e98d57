package io.kaiku.durable.core.client;

/** The timer of the clients that have only one. */
public enum Tick {
  TICK;

  /** The interval of the ticks. */
  public static final long INTERVAL_MS = 250;
}
