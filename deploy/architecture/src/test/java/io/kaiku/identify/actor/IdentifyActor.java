package io.kaiku.identify.actor;

/** The target of a forbidden dependency. */
public class IdentifyActor {
  final int answer = 42;
}
