package io.kaiku.streams.bus;

import org.junit.jupiter.api.Tag;

/** Checks the access lists of an ordered topic. */
@Tag("long")
class OrderedDurableAccessTest extends DurableAccessTest {
  @Override
  String order() {
    return "";
  }
}
