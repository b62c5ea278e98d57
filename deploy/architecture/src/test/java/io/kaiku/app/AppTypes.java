package io.kaiku.app;

/** The target of a forbidden dependency. */
public class AppTypes {
  final int answer = 42;
}
