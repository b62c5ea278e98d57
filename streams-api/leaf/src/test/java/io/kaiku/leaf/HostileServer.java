package io.kaiku.leaf;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.net.Role;
import io.kaiku.leaf.core.ServerEnd;
import io.kaiku.wire.WireException;
import io.kaiku.wire.yamux.ReceiveBudget;
import io.kaiku.wire.yamux.YamuxConfig;
import io.kaiku.wire.yamux.YamuxEvent;
import io.kaiku.wire.yamux.YamuxSession;
import io.kaiku.wire.yamux.YamuxStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;

/**
 * An uplink server on loopback that runs a script for each connection, until the leaf closes it.
 */
final class HostileServer implements AutoCloseable {
  private final ServerSocket server = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());

  interface Script {
    void run(Victim victim) throws Exception;
  }

  HostileServer(Script script) throws IOException {
    Thread.ofPlatform().daemon().start(() -> serve(script));
  }

  String address() {
    return "/ip4/127.0.0.1/tcp/" + server.getLocalPort() + "/p2p/" + ServerEnd.IDENTITY.peerId();
  }

  private void serve(Script script) {
    while (!server.isClosed()) {
      try (Socket socket = server.accept()) {
        socket.setTcpNoDelay(true);
        script.run(new Victim(socket));
        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      } catch (IOException expected) {
        // The leaf has given up.
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }

  /** The connection of a leaf that opens one substream. */
  static final class Victim implements ReceiveBudget {
    private final Socket socket;
    private final ServerEnd noise = new ServerEnd();
    private final YamuxSession yamux =
        new YamuxSession(Role.RESPONDER, YamuxConfig.defaults(), this);
    private final FrameDecoder frames = new FrameDecoder(1 << 20);
    private YamuxStream requests;
    private YamuxStream responses;

    Victim(Socket socket) {
      this.socket = socket;
    }

    /** Writes bytes without encrypting them. */
    void raw(Bytes bytes) throws IOException {
      socket.getOutputStream().write(bytes.toArray());
    }

    /** Writes bytes as they are to the multiplexer. */
    void plaintext(Bytes bytes) throws IOException, WireException {
      raw(noise.seal(bytes));
    }

    /** Completes the handshake, and agrees to the protocol that the leaf proposes. */
    void accept() throws Exception {
      var unusedHeader = read();
      String protocol = read().utf8().strip();
      responses = requests;
      write(ServerEnd.negotiation(protocol));
      if (protocol.equals(Envelope.PROTOCOL)) {
        responses = yamux.open(0);
        write(ServerEnd.negotiation(protocol));
      }
    }

    Bytes read() throws IOException, WireException, MalformedException {
      Bytes frame = frames.poll();
      for (; frame == null; frame = frames.poll()) {
        receive();
      }
      return frame;
    }

    DurableMessage request() throws Exception {
      return Envelope.decode(read()).message();
    }

    void respond(DurableMessage message) throws Exception {
      frame(new Envelope(Hostility.TOPIC, message).encode());
    }

    void frame(Bytes frame) throws Exception {
      write(Varint.delimited(frame));
    }

    /** Writes to the substream, within the leaf's window. */
    void write(Bytes bytes) throws IOException, WireException {
      var unused = responses.write(bytes);
      for (flush(); responses.queuedBytes() > 0; flush()) {
        receive();
      }
      if (responses.isEnded()) {
        throw new EOFException();
      }
    }

    private void flush() throws IOException, WireException {
      List<Bytes> out = new ArrayList<>();
      while (yamux.transmit(60_000, out, 0) > 0) {
        plaintext(Bytes.join(out.toArray(Bytes[]::new)));
        out.clear();
      }
    }

    private void receive() throws IOException, WireException {
      byte[] chunk = new byte[16 << 10];
      int count = socket.getInputStream().read(chunk);
      if (count < 0) {
        throw new EOFException();
      }
      List<Bytes> replies = new ArrayList<>();
      List<Bytes> plaintext = new ArrayList<>();
      noise.receive(Bytes.wrap(chunk, 0, count), replies, plaintext);
      raw(Bytes.join(replies.toArray(Bytes[]::new)));
      plaintext.forEach(bytes -> yamux.receive(bytes, 0));
      for (YamuxEvent event = yamux.pollEvent(); event != null; event = yamux.pollEvent()) {
        if (event instanceof YamuxEvent.Opened(YamuxStream stream) && requests == null) {
          requests = stream;
        } else if (event instanceof YamuxEvent.Received(YamuxStream stream, Bytes data)) {
          stream.consumed(data.size(), 0);
          frames.feed(stream.equals(requests) ? data : Bytes.EMPTY);
        }
      }
    }

    @Override
    public boolean reserve(long bytes, long held) {
      return true;
    }

    @Override
    public boolean reserveGrowth(long bytes, long held) {
      return false;
    }

    @Override
    public void release(long bytes) {}
  }
}
