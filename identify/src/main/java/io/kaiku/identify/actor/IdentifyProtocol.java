package io.kaiku.identify.actor;

import io.kaiku.identify.core.Identify;
import io.kaiku.identify.core.IdentifyReader;
import io.kaiku.identify.core.IdentifyRpc;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import java.util.List;

/**
 * Identify on the wire: to open a substream of {@code /ipfs/id} is to ask, and what is written on
 * one of {@code /ipfs/id/push} is told. A message may come in several parts.
 */
enum IdentifyProtocol implements Requests.Protocol<IdentifyRpc> {
  ASK(Identify.ID),
  PUSH(Identify.PUSH);

  private static final Frames MESSAGE =
      new Frames(
          IdentifyReader.MAX_MESSAGES,
          IdentifyReader.MAX_MESSAGE_BYTES,
          IdentifyReader.MAX_TOTAL_BYTES,
          true);

  private final String id;

  IdentifyProtocol(String id) {
    this.id = id;
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public Frames question() {
    return this == ASK ? Frames.NONE : MESSAGE;
  }

  @Override
  public Frames answer(IdentifyRpc question) {
    return this == ASK ? MESSAGE : Frames.NONE;
  }

  @Override
  public boolean asks(IdentifyRpc question) {
    return question instanceof IdentifyRpc.Who == (this == ASK);
  }

  @Override
  public boolean spokenByAll() {
    return this == ASK;
  }

  @Override
  public List<Bytes> encode(IdentifyRpc message) {
    return message instanceof IdentifyRpc.Telling(Bytes told) ? List.of(told) : List.of();
  }

  @Override
  public IdentifyRpc readQuestion(Connection way, List<Bytes> frames) throws MalformedException {
    return this == ASK ? new IdentifyRpc.Who(way.remoteAddress()) : said(way, frames);
  }

  @Override
  public IdentifyRpc readAnswer(Connection way, List<Bytes> frames) throws MalformedException {
    if (this == PUSH) {
      return new IdentifyRpc.Heard();
    }
    if (frames.isEmpty()) {
      throw new MalformedException("the substream ended before it said anything");
    }
    return said(way, frames);
  }

  private static IdentifyRpc said(Connection way, List<Bytes> frames) throws MalformedException {
    IdentifyReader reader = new IdentifyReader();
    for (Bytes frame : frames) {
      reader.add(frame);
    }
    return new IdentifyRpc.Said(way.id(), reader.result(), reader.dropped() > 0);
  }
}
