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
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A UDP proxy between one dialer and a listener. It can drop, delay and reorder packets, and rebind
 * like a NAT.
 */
public final class UdpProxy implements AutoCloseable {
  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();
  private final DatagramSocket socketAddress = openSocket();
  private final AtomicLong passed = new AtomicLong();
  private final List<Bytes> recorded = new CopyOnWriteArrayList<>();
  private volatile boolean isRecording;
  private volatile InetSocketAddress listener;
  private volatile DatagramSocket far = openSocket();
  private volatile SocketAddress dialer = socketAddress.getLocalSocketAddress();
  private volatile Bytes lastDialerPacket = Bytes.EMPTY;
  private volatile boolean broken;
  private volatile boolean muted;
  private volatile int dropInterval = Integer.MAX_VALUE;
  private volatile int dropped;
  private volatile int reorderInterval = Integer.MAX_VALUE;
  private volatile int maxPacketSize = Integer.MAX_VALUE;
  private volatile long delayMs;

  /** The number of round trips that preceded the packet that each side received last. */
  private final AtomicInteger dialerRoundTrips = new AtomicInteger();

  private final AtomicInteger listenerRoundTrips = new AtomicInteger();

  /** Creates a proxy for the first address of a listener. */
  public UdpProxy(Listener to) {
    this(to.addresses().getFirst());
  }

  /** Creates a proxy for an address on loopback. */
  public UdpProxy(Multiaddr to) {
    redirect(to);
    Thread.ofVirtual().start(() -> forward(socketAddress, true));
    DatagramSocket first = far;
    Thread.ofVirtual().start(() -> forward(first, false));
  }

  /** Sends all further packets to another listener. */
  public void redirect(Multiaddr to) {
    listener =
        new InetSocketAddress(
            InetAddress.getLoopbackAddress(), to.port(Protocol.UDP).orElseThrow());
  }

  /**
   * Returns the list to which the dialer's packets are added from now on, also those that are
   * dropped.
   */
  public List<Bytes> record() {
    isRecording = true;
    return recorded;
  }

  /** Returns the address to dial. */
  public Multiaddr address() {
    return Multiaddr.of("/ip4/127.0.0.1/udp/" + socketAddress.getLocalPort() + "/quic-v1");
  }

  /** Changes the source port that the listener sees. */
  public void rebind() {
    DatagramSocket before = far;
    DatagramSocket next = openSocket();
    far = next;
    Thread.ofVirtual().start(() -> forward(next, false));
    before.close();
  }

  /** Drops all further packets. */
  public void cut() {
    broken = true;
  }

  /** Sets whether the listener's packets are dropped. */
  public void muteListener(boolean value) {
    muted = value;
  }

  /** Drops every n-th packet. */
  public void dropOneIn(int packets) {
    dropInterval = packets;
  }

  /** Drops only the n-th packet. */
  public void dropOnly(int number) {
    dropped = number;
  }

  private boolean drops(long number) {
    return number % dropInterval == 0 || number == dropped;
  }

  /** Holds every n-th packet back until the next one in its direction has passed. */
  public void reorderOneIn(int packets) {
    reorderInterval = packets;
  }

  /** Drops packets larger than this. */
  public void limitPacketSize(int bytes) {
    maxPacketSize = bytes;
  }

  /** Delays all further packets. */
  public void delay(long ms) {
    delayMs = ms;
  }

  /**
   * Returns the round trips up to the dialer's last received packet: how often the dialer sent data
   * only after it had received a response.
   */
  public int roundTrips() {
    return dialerRoundTrips.get();
  }

  /** Sends the dialer a packet that appears to come from the listener. */
  public void sendToDialer(byte[] packet) throws IOException {
    socketAddress.send(new DatagramPacket(packet, packet.length, dialer));
  }

  /** Sends the listener a packet that appears to come from the dialer. */
  public void sendToListener(byte[] packet) throws IOException {
    far.send(new DatagramPacket(packet, packet.length, listener));
  }

  /** Returns the socket address to dial. */
  public InetSocketAddress socketAddress() {
    return (InetSocketAddress) socketAddress.getLocalSocketAddress();
  }

  /** Returns the last packet that the dialer sent. */
  public Bytes lastDialerPacket() {
    return lastDialerPacket;
  }

  /** Returns the listener's socket address. */
  public InetSocketAddress listener() {
    return listener;
  }

  @Override
  public void close() {
    scheduler.shutdownNow();
    socketAddress.close();
    far.close();
  }

  /** Opens a UDP socket on loopback. */
  public static DatagramSocket openSocket() {
    try {
      return new DatagramSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    } catch (SocketException e) {
      throw new AssertionError(e);
    }
  }

  private void forward(DatagramSocket from, boolean outward) {
    DatagramPacket packet = new DatagramPacket(new byte[65_536], 65_536);
    DatagramPacket held = null;
    boolean open = true;
    while (open) {
      try {
        packet.setLength(65_536);
        from.receive(packet);
        if (outward) {
          dialer = packet.getSocketAddress();
          lastDialerPacket = Bytes.wrap(Arrays.copyOf(packet.getData(), packet.getLength()));
          if (isRecording) {
            recorded.add(lastDialerPacket);
          }
        }
        if (!broken
            && (outward || !muted)
            && packet.getLength() <= maxPacketSize
            && !drops(passed.incrementAndGet())) {
          packet.setSocketAddress(outward ? listener : dialer);
          if (delayMs > 0) {
            sendLater(packet, outward);
            packet = new DatagramPacket(new byte[65_536], 65_536);
            continue;
          }
          if (held == null && passed.get() % reorderInterval == 0) {
            held = packet;
            packet = new DatagramPacket(new byte[65_536], 65_536);
            continue;
          }
          (outward ? far : socketAddress).send(packet);
          if (held != null) {
            (outward ? far : socketAddress).send(held);
            held = null;
          }
        }
      } catch (IOException | RejectedExecutionException e) {
        open = !from.isClosed() && !scheduler.isShutdown();
      }
    }
  }

  private void sendLater(DatagramPacket packet, boolean outward) {
    AtomicInteger receiverRoundTrips = outward ? listenerRoundTrips : dialerRoundTrips;
    int trips = outward ? dialerRoundTrips.get() + 1 : listenerRoundTrips.get();
    var unused =
        scheduler.schedule(
            () -> {
              receiverRoundTrips.accumulateAndGet(trips, Math::max);
              (outward ? far : socketAddress).send(packet);
              return trips;
            },
            delayMs,
            TimeUnit.MILLISECONDS);
  }
}
