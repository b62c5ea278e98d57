package io.kaiku.identify.core;

/** The target of a forbidden dependency. */
public class IdentifyTypes {
  final int answer = 42;
}
