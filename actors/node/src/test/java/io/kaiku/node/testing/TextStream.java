package io.kaiku.node.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.ByteBudget;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.FrameWriter;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The test's end of a substream, which reads and writes length-prefixed text. */
public final class TextStream implements FrameReader.Sink {

  private final ConcurrentLinkedQueue<Bytes> toSend = new ConcurrentLinkedQueue<>();
  private final BlockingQueue<String> received = new LinkedBlockingQueue<>();
  private final FrameWriter writer;
  private final FrameReader reader;

  public TextStream(Substream substream) {
    writer = new FrameWriter(substream.outbound(), toSend::poll);
    writer.start();
    reader =
        new FrameReader(new FrameReader.Credit(1 << 20, 1, 1 << 20), new ByteBudget(1 << 30), this);
    substream.inbound().subscribe(reader);
  }

  public void send(String text) {
    sendRaw(Varint.delimited(Bytes.utf8(text)));
  }

  public void sendRaw(Bytes bytes) {
    toSend.add(bytes);
    writer.wake();
  }

  public void finish() {
    writer.finish();
  }

  /** Waits for the next message, and returns null on timeout. */
  public String next() throws InterruptedException {
    return received.poll(1, TimeUnit.MINUTES);
  }

  public void skip(String... texts) throws InterruptedException {
    for (String text : texts) {
      assertThat(next()).isEqualTo(text);
    }
  }

  @Override
  public void onFrame(Bytes message) {
    received.add(message.utf8());
    reader.release(message.size());
  }

  @Override
  public void onComplete() {
    received.add("<end>");
  }

  @Override
  public void onError(Throwable cause) {
    received.add("<failed>");
  }
}
