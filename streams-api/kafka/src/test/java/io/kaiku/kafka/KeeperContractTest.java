package io.kaiku.kafka;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

@Tag("long")
class KeeperContractTest extends DurableContract {
  @BeforeEach
  void startKeeper() {
    network.keepOrdered();
  }

  @Override
  String settings() {
    return "";
  }
}
