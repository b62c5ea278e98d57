package io.kaiku.netty.dns;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.dns.DatagramDnsQuery;
import io.netty.handler.codec.dns.DatagramDnsQueryDecoder;
import io.netty.handler.codec.dns.DatagramDnsResponse;
import io.netty.handler.codec.dns.DatagramDnsResponseEncoder;
import io.netty.handler.codec.dns.DefaultDnsRawRecord;
import io.netty.handler.codec.dns.DefaultDnsResponse;
import io.netty.handler.codec.dns.DnsQuery;
import io.netty.handler.codec.dns.DnsQuestion;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponse;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.handler.codec.dns.DnsSection;
import io.netty.handler.codec.dns.TcpDnsQueryDecoder;
import io.netty.handler.codec.dns.TcpDnsResponseEncoder;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/** A DNS server on loopback with a few records. */
final class LoopbackDnsServer implements AutoCloseable {
  private static final int MAX_RECORDS_OVER_UDP = 20;

  private final EventLoopGroup group =
      new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
  private final Map<String, List<byte[]>> records = new ConcurrentHashMap<>();
  private final Map<String, byte[]> aliases = new ConcurrentHashMap<>();
  private final Channel udp;
  private final Channel tcp;
  private final AtomicInteger toDrop = new AtomicInteger();
  private volatile DnsResponseCode unknownName = DnsResponseCode.NXDOMAIN;

  LoopbackDnsServer() {
    ServerBootstrap connections =
        new ServerBootstrap()
            .group(group)
            .channel(NioServerSocketChannel.class)
            .childHandler(initializer(TcpDnsQueryDecoder::new, TcpDnsResponseEncoder::new));
    Bootstrap datagrams =
        new Bootstrap()
            .group(group)
            .channel(NioDatagramChannel.class)
            .handler(initializer(DatagramDnsQueryDecoder::new, DatagramDnsResponseEncoder::new));
    InetAddress loopback = InetAddress.getLoopbackAddress();
    while (true) { // until a port is free for both TCP and UDP
      Channel first = connections.bind(loopback, 0).syncUninterruptibly().channel();
      ChannelFuture second = datagrams.bind(first.localAddress()).awaitUninterruptibly();
      if (second.isSuccess()) {
        tcp = first;
        udp = second.channel();
        return;
      }
      first.close().syncUninterruptibly();
    }
  }

  InetSocketAddress address() {
    return (InetSocketAddress) udp.localAddress();
  }

  void add(String name, DnsRecordType type, byte[] content) {
    records.computeIfAbsent(name + ". " + type.name(), key -> new ArrayList<>()).add(content);
  }

  /** Adds a TXT record, split into strings of 255 bytes. */
  void addText(String name, String text) {
    byte[] all = text.getBytes(StandardCharsets.UTF_8);
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    for (int at = 0; at < all.length; at += 255) {
      int size = Math.min(255, all.length - at);
      content.write(size);
      content.write(all, at, size);
    }
    add(name, DnsRecordType.TXT, content.toByteArray());
  }

  /** Adds an SRV record with weight 0. */
  void addService(String name, int priority, int port, String host) {
    byte[] target = labels(host);
    add(
        name,
        DnsRecordType.SRV,
        ByteBuffer.allocate(6 + target.length)
            .putShort((short) priority)
            .putShort((short) 0)
            .putShort((short) port)
            .put(target)
            .array());
  }

  /** Sets or replaces a CNAME record with the maximum TTL. */
  void alias(String name, String target) {
    aliases.put(name + ".", labels(target));
  }

  private static byte[] labels(String name) {
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    for (String label : name.isEmpty() ? new String[0] : name.split("[.]", -1)) {
      content.write(label.length());
      content.writeBytes(label.getBytes(StandardCharsets.US_ASCII));
    }
    content.write(0);
    return content.toByteArray();
  }

  /** Responds with this code in place of NXDOMAIN. */
  void failWith(DnsResponseCode code) {
    unknownName = code;
  }

  /** Ignores all further queries. */
  void dropAllQueries() {
    dropQueries(Integer.MAX_VALUE);
  }

  /** Ignores the given number of queries. */
  void dropQueries(int count) {
    toDrop.set(count);
  }

  @Override
  public void close() {
    udp.close().syncUninterruptibly();
    tcp.close().syncUninterruptibly();
    group.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private ChannelInitializer<Channel> initializer(
      Supplier<ChannelHandler> decoder, Supplier<ChannelHandler> encoder) {
    return new ChannelInitializer<>() {
      @Override
      protected void initChannel(Channel ch) {
        ch.pipeline().addLast(decoder.get(), encoder.get(), new QueryHandler());
      }
    };
  }

  private final class QueryHandler extends SimpleChannelInboundHandler<DnsQuery> {
    @Override
    protected void channelRead0(ChannelHandlerContext ctx, DnsQuery query) {
      if (toDrop.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
        return;
      }
      DnsQuestion question = query.recordAt(DnsSection.QUESTION);
      DnsResponse response =
          query instanceof DatagramDnsQuery datagram
              ? new DatagramDnsResponse(
                  /* sender= */ datagram.recipient(),
                  /* recipient= */ datagram.sender(),
                  query.id())
              : new DefaultDnsResponse(query.id());
      response.addRecord(DnsSection.QUESTION, question);
      List<byte[]> found =
          records.getOrDefault(question.name() + " " + question.type().name(), List.of());
      byte[] alias = aliases.get(question.name());
      if (alias != null) {
        answer(
            response,
            new DefaultDnsRawRecord(
                question.name(),
                DnsRecordType.CNAME,
                Integer.MAX_VALUE,
                Unpooled.wrappedBuffer(alias)));
      } else if (records.keySet().stream()
          .noneMatch(key -> key.startsWith(question.name() + " "))) {
        response.setCode(unknownName);
      }
      boolean truncated = query instanceof DatagramDnsQuery && found.size() > MAX_RECORDS_OVER_UDP;
      response.setTruncated(truncated);
      for (byte[] content : truncated ? found.subList(0, MAX_RECORDS_OVER_UDP) : found) {
        answer(
            response,
            new DefaultDnsRawRecord(
                question.name(), question.type(), 60, Unpooled.wrappedBuffer(content)));
      }
      ctx.writeAndFlush(response).addListener(written -> {});
    }
  }

  private static void answer(DnsResponse response, DnsRecord record) {
    response.addRecord(DnsSection.ANSWER, record);
  }
}
