package io.kaiku.streams.hostile.harness;

import io.kaiku.harness.Wait;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.OptionalInt;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The {@link HostilePeer}'s end of a substream. */
public final class HostileStream {
  private static final byte[] END = new byte[0];

  public final int id;
  private final HostilePeer peer;
  private final BlockingQueue<byte[]> arrived = new LinkedBlockingQueue<>();
  private ByteArrayInputStream current = new ByteArrayInputStream(END);
  private long credit = 256 * 1024;
  private volatile OptionalInt resetWith = OptionalInt.empty();
  private volatile boolean finished;

  public HostileStream(HostilePeer peer, int id) {
    this.peer = peer;
    this.id = id;
  }

  /** Sends data, and waits for window credit as necessary. */
  public HostileStream write(byte[]... parts) {
    byte[] all = RawNoiseHandshake.join(parts);
    for (int at = 0; at < all.length; ) {
      int size = acquireCredit(Math.min(all.length - at, 60_000));
      peer.send(RawYamuxFrame.data(0, id, java.util.Arrays.copyOfRange(all, at, at + size)));
      at += size;
    }
    return this;
  }

  public HostileStream finish() {
    peer.send(RawYamuxFrame.data(RawYamuxFrame.FIN, id, END));
    return this;
  }

  public void reset() {
    peer.send(RawYamuxFrame.update(RawYamuxFrame.RST, id, 0));
  }

  public String readLine() throws IOException {
    int size = 0;
    for (int shift = 0; ; shift += 7) {
      int next = read();
      size |= (next & 0x7f) << shift;
      if (next < 0x80) {
        break;
      }
    }
    return new String(read(size), 0, size - 1, java.nio.charset.StandardCharsets.UTF_8);
  }

  public byte[] read(int size) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    while (out.size() < size) {
      out.write(read());
    }
    return out.toByteArray();
  }

  /** Reads a length-prefixed message. */
  public byte[] readDelimited() throws IOException {
    int size = 0;
    for (int shift = 0; ; shift += 7) {
      int next = read();
      size |= (next & 0x7f) << shift;
      if (next < 0x80) {
        return read(size);
      }
    }
  }

  /** Reads until the victim closes its write side. */
  public byte[] readToEnd() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    while (true) {
      out.writeBytes(current.readAllBytes());
      byte[] next = next();
      if (next.length == 0) {
        return out.toByteArray();
      }
      current = new ByteArrayInputStream(next);
    }
  }

  /** Waits until the victim resets the substream, and returns the error code. */
  public int awaitReset() {
    Wait.until("substream " + id + " is reset", () -> resetWith.isPresent() || peer.isEnded());
    return resetWith.orElseThrow(
        () -> new AssertionError("the whole connection ended: " + peer.end()));
  }

  public boolean isReset() {
    return resetWith.isPresent();
  }

  public boolean isFinished() {
    return finished;
  }

  public void received(byte[] data) {
    if (data.length > 0) {
      arrived.add(data);
    }
  }

  public synchronized void granted(long more) {
    credit += more;
    notifyAll();
  }

  public void ended(OptionalInt reset) {
    resetWith = reset;
    finished = true;
    arrived.add(END);
    synchronized (this) {
      notifyAll();
    }
  }

  private synchronized int acquireCredit(int maxBytes) {
    while (credit == 0) {
      if (isReset() || peer.isEnded()) {
        throw new HostilePeer.ClosedException("substream " + id + " was reset");
      }
      try {
        wait(100);
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }
    int size = (int) Math.min(maxBytes, credit);
    credit -= size;
    return size;
  }

  private int read() throws IOException {
    int next = current.read();
    while (next < 0) {
      byte[] more = next();
      if (more.length == 0) {
        throw new java.io.EOFException("substream " + id + " ended, reset: " + resetWith);
      }
      current = new ByteArrayInputStream(more);
      next = current.read();
    }
    return next;
  }

  private byte[] next() throws IOException {
    try {
      byte[] next = arrived.poll(60, TimeUnit.SECONDS);
      if (next == null) {
        throw new AssertionError("no data arrived on substream " + id);
      }
      if (next.length == 0) {
        arrived.add(END);
      }
      return next;
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
