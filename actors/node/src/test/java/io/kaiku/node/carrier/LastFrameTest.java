package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TextStream;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

/**
 * The last frame and the end of the stream arrive while a drain loop is running. Reentrant calls
 * simulate the second thread.
 */
class LastFrameTest {
  private FrameWriter writer;
  private FrameReader reader;
  private boolean queued;

  @Test
  void writerSendsAFrameThatIsQueuedBetweenAnEmptyPollAndFinish() throws InterruptedException {
    StubConnection connection = StubConnection.from(Keys.of(1));
    PipedSubstream.Pair pipe = PipedSubstream.pair("/test", connection, connection);
    TextStream remote = new TextStream(pipe.theirs());
    Queue<Bytes> queue = new ArrayDeque<>();
    writer =
        new FrameWriter(
            pipe.ours().outbound(),
            () -> {
              Bytes next = queue.poll();
              if (!queued) {
                queued = true;
                queue.add(frame("last"));
                writer.finish();
              }
              return next;
            });

    writer.start();

    remote.skip("last", "<end>");
  }

  @Test
  void readerDeliversAChunkThatArrivesWithTheEndDuringParsing() {
    List<String> events = new ArrayList<>();
    reader =
        new FrameReader(
            new FrameReader.Credit(100, 4, 200),
            new ByteBudget(10_000),
            new FrameReader.Sink() {
              @Override
              public void onFrame(Bytes message) {
                events.add(message.utf8());
                if (events.size() == 1) {
                  reader.onNext(LastFrameTest.frame("last"));
                  reader.onComplete();
                }
              }

              @Override
              public void onComplete() {
                events.add("<end>");
              }

              @Override
              public void onError(Throwable cause) {
                events.add(cause.toString());
              }
            });

    reader.onNext(frame("first"));

    assertThat(events).containsExactly("first", "last", "<end>");
  }

  private static Bytes frame(String text) {
    return Varint.delimited(Bytes.utf8(text));
  }
}
