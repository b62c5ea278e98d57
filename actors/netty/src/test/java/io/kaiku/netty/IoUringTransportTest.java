package io.kaiku.netty;

import io.kaiku.netty.engine.IoEngine;

class IoUringTransportTest extends TcpContract {
  IoUringTransportTest() {
    super(IoEngine.IO_URING);
  }
}
