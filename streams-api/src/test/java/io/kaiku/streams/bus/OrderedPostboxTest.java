package io.kaiku.streams.bus;

import org.junit.jupiter.api.Tag;

/** Runs a postbox on an ordered topic. */
@Tag("long")
class OrderedPostboxTest extends PostboxTest {
  @Override
  String order() {
    return "";
  }
}
