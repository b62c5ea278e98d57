package io.kaiku.examples;

import io.kaiku.app.AppTypes;

/** Violates a rule on purpose: a module that depends on the app. */
class ExampleUsingApp {
  AppTypes types(AppTypes types) {
    return types;
  }
}
