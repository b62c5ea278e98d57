package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.End;
import io.kaiku.wire.MuxStream;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;
import java.util.zip.CRC32;

/** The application's side of a stream: it records what arrives, and writes with back-pressure. */
final class RecordingStream implements MuxStream.Receiver {
  final MuxStream stream;
  final CRC32 checksum = new CRC32();
  long received;
  int unread;
  boolean reading = true;
  boolean echoing;
  boolean finished;
  boolean stopped;
  boolean dataValid;
  End end;

  private final ArrayDeque<Bytes> toWrite = new ArrayDeque<>();
  private final LongSupplier clock;
  private boolean closing;

  RecordingStream(MuxStream stream, LongSupplier clock) {
    this.stream = stream;
    this.clock = clock;
    stream.setReceiver(this);
  }

  RecordingStream write(Bytes data) {
    for (int at = 0; at < data.size(); at += 50_000) {
      toWrite.add(data.slice(at, Math.min(data.size(), at + 50_000)));
    }
    writable();
    return this;
  }

  RecordingStream close() {
    closing = true;
    writable();
    return this;
  }

  void read(int bytes) {
    unread -= bytes;
    stream.consumed(bytes, clock.getAsLong());
  }

  boolean hasReceived(Bytes expected) {
    CRC32 crc = new CRC32();
    crc.update(expected.asByteBuffer());
    return received == expected.size() && checksum.getValue() == crc.getValue();
  }

  @Override
  public void received(Bytes data) {
    checksum.update(data.asByteBuffer());
    received += data.size();
    unread += data.size();
    if (echoing) {
      write(data);
    } else if (reading) {
      read(data.size());
    }
  }

  @Override
  public void remoteFinished() {
    finished = true;
    if (echoing) {
      close();
    }
  }

  @Override
  public void writable() {
    while (!toWrite.isEmpty() && stream.isWritable()) {
      Bytes next = toWrite.remove();
      stream.write(next);
      if (echoing) {
        read(next.size());
      }
    }
    if (closing && toWrite.isEmpty()) {
      stream.closeWrite();
    }
  }

  @Override
  public void remoteStopped() {
    stopped = true;
  }

  @Override
  public void ended(End reason, boolean lost) {
    if (end != null) {
      throw new AssertionError("the stream ended twice");
    }
    end = reason;
    dataValid = reason.finished() || lost;
  }
}
