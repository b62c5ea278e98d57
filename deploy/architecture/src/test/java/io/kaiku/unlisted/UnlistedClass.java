package io.kaiku.unlisted;

/** Belongs to no declared module. */
final class UnlistedClass {
  private UnlistedClass() {}
}
