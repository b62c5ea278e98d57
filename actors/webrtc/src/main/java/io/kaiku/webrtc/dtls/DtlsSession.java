package io.kaiku.webrtc.dtls;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.bouncycastle.tls.DTLSTransport;
import org.bouncycastle.tls.DatagramTransport;
import org.jspecify.annotations.Nullable;

/**
 * One DTLS connection. BouncyCastle's handshake blocks, so it runs on a virtual thread. Records are
 * then encrypted and decrypted on the owner's thread, to which all methods are confined.
 */
public final class DtlsSession {
  /** The largest datagram that is received. */
  public static final int MAX_DATAGRAM = 1_500;

  /** The largest datagram that is sent: IPv6's smallest MTU, less the IP and UDP headers. */
  private static final int SEND_LIMIT = 1_232;

  private static final int MAX_QUEUED_DATAGRAMS = 32;

  /** Stops BouncyCastle from waiting, without failing the connection. */
  private static final class NoDatagram extends InterruptedIOException {
    @Override
    public synchronized Throwable fillInStackTrace() {
      return this; // thrown for every forged datagram, so it must be cheap
    }
  }

  /** One side of the handshake. */
  public interface Handshake {
    /** Runs the handshake, blocking until it is complete. */
    DTLSTransport run(DatagramTransport transport) throws IOException;

    /** Returns the encoded certificate of the remote peer, after {@link #run}. */
    Bytes remoteCertificate();
  }

  private final BlockingQueue<Bytes> inbox = new LinkedBlockingQueue<>(MAX_QUEUED_DATAGRAMS);
  private final Consumer<Bytes> transmit;
  private @Nullable Thread handshakeThread;
  private volatile @Nullable DTLSTransport records;
  private volatile boolean closed;
  private byte[] plaintext = Bytes.EMPTY.array();

  /**
   * Creates a session.
   *
   * @param transmit sends a datagram, which it must copy; also called on the handshake's thread
   */
  public DtlsSession(Consumer<Bytes> transmit) {
    this.transmit = transmit;
  }

  /** Starts the handshake. The stage completes on the handshake's thread, as its last action. */
  public CompletionStage<Void> start(Handshake handshake) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            records = handshake.run(new Datagrams());
            result.complete(null);
          } catch (IOException | RuntimeException | LinkageError e) {
            result.completeExceptionally(e);
          }
        };
    handshakeThread = Thread.ofVirtual().name("kaiku-dtls-handshake").start(task);
    return result;
  }

  /** Queues a received datagram for the handshake or for {@link #poll}, or drops it. */
  public void offer(Bytes datagram) {
    var unused = inbox.offer(datagram);
  }

  /**
   * Returns the content of the next authentic record, or null if there is none. Must not be called
   * before the handshake is complete.
   *
   * @throws IOException if the remote peer has sent a fatal alert
   */
  public byte @Nullable [] poll() throws IOException {
    DTLSTransport transport = Objects.requireNonNull(records);
    if (plaintext.length == 0) {
      plaintext = new byte[MAX_DATAGRAM];
    }
    int size = transport.receivePending(plaintext, 0, plaintext.length);
    while (size < 0 && !inbox.isEmpty() && !closed) {
      try {
        size = transport.receive(plaintext, 0, plaintext.length, 0);
      } catch (NoDatagram drained) {
        return null;
      }
    }
    return size < 0 ? null : Arrays.copyOf(plaintext, size);
  }

  /** Sends one record, unless the session is closed. */
  public void send(byte[] content) throws IOException {
    if (!closed) {
      Objects.requireNonNull(records).send(content, 0, content.length);
    }
  }

  /** Returns whether either side has closed the session. */
  public boolean isClosed() {
    return closed;
  }

  /** Sends an alert that closes the session, or that aborts its handshake. */
  public void close() {
    DTLSTransport transport = records;
    try {
      if (transport != null) {
        transport.close();
      } else if (handshakeThread != null) {
        handshakeThread.interrupt();
      }
    } catch (IOException alertNotSent) {
      closed = true;
    }
  }

  private final class Datagrams implements DatagramTransport {
    @Override
    public int getReceiveLimit() {
      return MAX_DATAGRAM;
    }

    @Override
    public int getSendLimit() {
      return SEND_LIMIT;
    }

    @Override
    public int receive(byte[] target, int offset, int limit, int waitMillis) throws IOException {
      Bytes datagram = records == null ? await(waitMillis) : inbox.poll();
      if (datagram == null && records != null) {
        throw new NoDatagram();
      }
      if (datagram == null || datagram.size() > limit) {
        return -1;
      }
      datagram.copyTo(target, offset);
      return datagram.size();
    }

    @Override
    public void send(byte[] source, int offset, int size) {
      transmit.accept(Bytes.wrap(source, offset, size));
    }

    @Override
    public void close() {
      closed = true;
    }

    private @Nullable Bytes await(int waitMillis) throws IOException {
      try {
        return inbox.poll(waitMillis, TimeUnit.MILLISECONDS);
      } catch (InterruptedException aborted) {
        throw new IOException("the handshake was aborted", aborted);
      }
    }
  }
}
