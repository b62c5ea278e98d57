package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Listener;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.Arrays;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** A path of UDP between one dialer and a listener, as a NAT makes it: it may change and break. */
public final class UdpProxy implements AutoCloseable {
  private final ScheduledExecutorService wire = Executors.newSingleThreadScheduledExecutor();
  private final DatagramSocket near = open();
  private final AtomicLong passed = new AtomicLong();
  private final InetSocketAddress listener;
  private volatile DatagramSocket far = open();
  private volatile SocketAddress dialer = near.getLocalSocketAddress();
  private volatile Bytes last = Bytes.EMPTY;
  private volatile boolean broken;
  private volatile boolean muted;
  private volatile int losing = Integer.MAX_VALUE;
  private volatile int holding = Integer.MAX_VALUE;
  private volatile int largest = Integer.MAX_VALUE;
  private volatile long delayMs;

  /** How many round trips lie behind what the dialer and the listener have heard last. */
  private final AtomicInteger heardByDialer = new AtomicInteger();

  private final AtomicInteger heardByListener = new AtomicInteger();

  /** A path to the first address of a listener. */
  public UdpProxy(Listener to) {
    int port = to.addresses().getFirst().port(Protocol.UDP).orElseThrow();
    listener = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    Thread.ofVirtual().start(() -> carry(near, true));
    DatagramSocket first = far;
    Thread.ofVirtual().start(() -> carry(first, false));
  }

  /** Where to dial. */
  public Multiaddr address() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/" + near.getLocalPort() + "/quic-v1");
  }

  /** From now on the dialer seems to come from another port. */
  public void rebind() {
    DatagramSocket before = far;
    DatagramSocket next = open();
    far = next;
    Thread.ofVirtual().start(() -> carry(next, false));
    before.close();
  }

  /** Nothing passes any more. */
  public void cut() {
    broken = true;
  }

  /** Whether nothing passes that the listener sends. */
  public void mute(boolean value) {
    muted = value;
  }

  /** Loses one of so many packets from now on. */
  public void loseOneOf(int packets) {
    losing = packets;
  }

  /** Has one of so many packets of each side wait until the next has passed. */
  public void holdOneOf(int packets) {
    holding = packets;
  }

  /** Loses packets of more bytes than that. */
  public void narrow(int bytes) {
    largest = bytes;
  }

  /** Every packet takes so long from now on. */
  public void delay(long ms) {
    delayMs = ms;
  }

  /**
   * Round trips until what the dialer has heard last: how often it said something that it could
   * only say after an answer had come.
   */
  public int roundTrips() {
    return heardByDialer.get();
  }

  /** Sends the dialer a packet that seems to come from the listener. */
  public void forge(byte[] packet) throws IOException {
    near.send(new DatagramPacket(packet, packet.length, dialer));
  }

  /** Sends the listener a packet that seems to come from the dialer. */
  public void send(byte[] packet) throws IOException {
    far.send(new DatagramPacket(packet, packet.length, listener));
  }

  /** Where to dial, as a socket. */
  public InetSocketAddress near() {
    return (InetSocketAddress) near.getLocalSocketAddress();
  }

  /** The last packet of the dialer. */
  public Bytes last() {
    return last;
  }

  /** The listening end. */
  public InetSocketAddress listener() {
    return listener;
  }

  @Override
  public void close() {
    wire.shutdownNow();
    near.close();
    far.close();
  }

  /** A socket on loopback. */
  public static DatagramSocket open() {
    try {
      return new DatagramSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    } catch (SocketException e) {
      throw new AssertionError(e);
    }
  }

  private void carry(DatagramSocket from, boolean outward) {
    DatagramPacket packet = new DatagramPacket(new byte[65_536], 65_536);
    DatagramPacket held = null;
    boolean open = true;
    while (open) {
      try {
        packet.setLength(65_536);
        from.receive(packet);
        if (outward) {
          dialer = packet.getSocketAddress();
          last = Bytes.wrap(Arrays.copyOf(packet.getData(), packet.getLength()));
        }
        if (!broken
            && (outward || !muted)
            && packet.getLength() <= largest
            && passed.incrementAndGet() % losing != 0) {
          packet.setSocketAddress(outward ? listener : dialer);
          if (delayMs > 0) {
            sendLater(packet, outward);
            packet = new DatagramPacket(new byte[65_536], 65_536);
            continue;
          }
          if (held == null && passed.get() % holding == 0) {
            held = packet;
            packet = new DatagramPacket(new byte[65_536], 65_536);
            continue;
          }
          (outward ? far : near).send(packet);
          if (held != null) {
            (outward ? far : near).send(held);
            held = null;
          }
        }
      } catch (IOException e) {
        open = !from.isClosed();
      }
    }
  }

  private void sendLater(DatagramPacket packet, boolean outward) {
    AtomicInteger heard = outward ? heardByListener : heardByDialer;
    int trips = outward ? heardByDialer.get() + 1 : heardByListener.get();
    var unused =
        wire.schedule(
            () -> {
              heard.accumulateAndGet(trips, Math::max);
              (outward ? far : near).send(packet);
              return trips;
            },
            delayMs,
            TimeUnit.MILLISECONDS);
  }
}
