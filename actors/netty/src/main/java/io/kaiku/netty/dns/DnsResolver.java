package io.kaiku.netty.dns;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.engine.IoEngine;
import io.netty.buffer.ByteBuf;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.dns.DefaultDnsQuestion;
import io.netty.handler.codec.dns.DefaultDnsRecordDecoder;
import io.netty.handler.codec.dns.DnsRawRecord;
import io.netty.handler.codec.dns.DnsRecord;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.resolver.HostsFileEntriesProvider;
import io.netty.resolver.ResolvedAddressTypes;
import io.netty.resolver.dns.DefaultDnsServerAddressStreamProvider;
import io.netty.resolver.dns.DnsErrorCauseException;
import io.netty.resolver.dns.DnsNameResolver;
import io.netty.resolver.dns.DnsNameResolverBuilder;
import io.netty.resolver.dns.DnsServerAddressStreamProvider;
import io.netty.resolver.dns.DnsServerAddressStreamProviders;
import io.netty.resolver.dns.NoopAuthoritativeDnsServerCache;
import io.netty.resolver.dns.NoopDnsCache;
import io.netty.resolver.dns.NoopDnsCnameCache;
import io.netty.resolver.dns.SequentialDnsServerAddressStreamProvider;
import io.netty.resolver.dns.UnixResolverDnsServerAddressStreamProvider;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import java.io.File;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds what names stand for as the machine does: in its hosts file, then by DNS with its servers
 * and search domains. Netty asks, on one event loop. Nothing is remembered: who answers says for
 * how long, and remote peers say of how many names. Thread-safe.
 */
public final class DnsResolver implements NameResolver {
  private static final boolean WINDOWS = File.separatorChar == '\\';
  private static final boolean MACOS = System.getProperty("os.name", "").startsWith("Mac");
  private static final File HOSTS =
      new File(
          WINDOWS ? System.getenv("SystemRoot") + "\\system32\\drivers\\etc\\hosts" : "/etc/hosts");
  private static final File RESOLV_CONF = new File("/etc/resolv.conf");
  private static final int DNS_PORT = 53;
  private static final int MAX_QUERIES = 8;

  /** What stands before the host in an SRV record. */
  private static final int SERVICE_BYTES = 6;

  private static final String DNSADDR_HOST = "_dnsaddr.";
  private static final String DNSADDR_TEXT = "dnsaddr=";

  private static final String NO_ANSWER =
      "no DNS server answers; name one that does in kaiku.netty.dns.servers, or give an IP address";

  private final EventLoop loop;
  private final DnsConfig config;
  private final Fresh<HostsFileEntriesProvider> hosts;
  private final DnsNameResolver anyFamily;
  private final DnsNameResolver ip4Only;
  private final DnsNameResolver ip6Only;

  /** A resolver with sockets of an engine on an event loop of that engine. */
  public DnsResolver(EventLoop loop, IoEngine engine, DnsConfig config) {
    this(
        loop,
        config,
        HOSTS,
        new DnsNameResolverBuilder(loop)
            .datagramChannelType(engine.datagramChannel())
            .socketChannelType(engine.socketChannel().asSubclass(SocketChannel.class)));
  }

  /** With another hosts file, and other search domains than those of the system. */
  DnsResolver(EventLoop loop, DnsConfig config, File hosts, DnsNameResolverBuilder dns) {
    this.loop = loop;
    this.config = config;
    this.hosts = new Fresh<>(hosts, HostsFileEntriesProvider.parser()::parseSilently);
    dns.nameServerProvider(servers(config))
        .hostsFileEntriesResolver((host, types) -> null) // we have looked there
        .queryTimeoutMillis(Math.max(1, config.timeoutMs() / 5))
        .maxQueriesPerResolve(MAX_QUERIES)
        .resolveCache(NoopDnsCache.INSTANCE)
        .cnameCache(NoopDnsCnameCache.INSTANCE)
        .authoritativeDnsServerCache(NoopAuthoritativeDnsServerCache.INSTANCE);
    this.anyFamily = dns.resolvedAddressTypes(ResolvedAddressTypes.IPV4_PREFERRED).build();
    this.ip4Only = dns.resolvedAddressTypes(ResolvedAddressTypes.IPV4_ONLY).build();
    this.ip6Only = dns.resolvedAddressTypes(ResolvedAddressTypes.IPV6_ONLY).build();
  }

  @Override
  public CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int maxAddresses) {
    CompletableFuture<List<Multiaddr>> result = new CompletableFuture<>();
    try {
      loop.execute(() -> begin(name, maxAddresses, result));
    } catch (RejectedExecutionException loopHasEnded) {
      fail(result, name, "the transports are closed");
    }
    return result;
  }

  @Override
  public void close() {
    anyFamily.close();
    ip4Only.close();
    ip6Only.close();
  }

  private void begin(Multiaddr name, int maxAddresses, CompletableFuture<List<Multiaddr>> result) {
    Future<?> deadline =
        loop.schedule(
            () -> fail(result, name, NO_ANSWER), config.timeoutMs(), TimeUnit.MILLISECONDS);
    CompletionStage<?> unused = result.whenComplete((found, failure) -> deadline.cancel(false));
    ask(name, maxAddresses, result);
  }

  /** Asks until there is an answer or the time is up, for datagrams may be lost. */
  private void ask(Multiaddr name, int maxAddresses, CompletableFuture<List<Multiaddr>> result) {
    CompletionStage<?> unused =
        lookUp(name)
            .whenComplete(
                (found, failure) -> {
                  if (failure == null && !found.isEmpty()) {
                    result.complete(found.stream().distinct().limit(maxAddresses).toList());
                  } else if (failure == null) {
                    fail(result, name, "it has no usable record");
                  } else if (!DnsNameResolver.isTimeoutError(failure)) {
                    fail(result, name, reason(failure));
                  } else if (!result.isDone()) {
                    ask(name, maxAddresses, result);
                  }
                });
  }

  private CompletableFuture<List<Multiaddr>> lookUp(Multiaddr name) {
    if (name.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    Component first = name.components().getFirst();
    Multiaddr rest = proving(first, name.components().subList(1, name.components().size()));
    return switch (first.protocol()) {
      case DNS ->
          first.text().startsWith("_") && rest.isEmpty()
              ? services(first.text())
              : host(first.text(), anyFamily, InetAddress.class, rest);
      case DNS4 -> host(first.text(), ip4Only, Inet4Address.class, rest);
      case DNS6 -> host(first.text(), ip6Only, Inet6Address.class, rest);
      case DNSADDR -> texts(first.text(), rest);
      default -> CompletableFuture.completedFuture(List.of(name));
    };
  }

  /**
   * The rest of an address; where the other side proves its name by TLS, that stands on there
   * (addressing/README.md, "sni").
   */
  private static Multiaddr proving(Component host, List<Component> rest) {
    boolean proved = rest.stream().anyMatch(part -> part.protocol() == Protocol.SNI);
    List<Component> parts = new ArrayList<>();
    for (Component part : rest) {
      boolean secureWebSocket = part.protocol() == Protocol.WSS;
      if (proved || host.protocol() == Protocol.DNSADDR) {
        parts.add(part);
      } else if (secureWebSocket || part.protocol() == Protocol.TLS) {
        String end = secureWebSocket ? "/ws" : "";
        parts.addAll(Multiaddr.of("/tls/sni/" + host.text() + end).components());
      } else {
        parts.add(part);
      }
    }
    return Multiaddr.of(parts);
  }

  /** The addresses of a host in one or both families, each with the rest behind it. */
  private CompletableFuture<List<Multiaddr>> host(
      String name, DnsNameResolver dns, Class<? extends InetAddress> family, Multiaddr rest) {
    Function<List<InetAddress>, List<Multiaddr>> reader =
        ips -> ips.stream().filter(family::isInstance).map(ip -> of(ip).encapsulate(rest)).toList();
    String listed =
        (name.endsWith(".") ? name.substring(0, name.length() - 1) : name).toLowerCase(Locale.ROOT);
    HostsFileEntriesProvider entries = hosts.get();
    List<Multiaddr> found =
        Stream.of(entries.ipv4Entries(), entries.ipv6Entries())
            .flatMap(ips -> reader.apply(ips.getOrDefault(listed, List.of())).stream())
            .toList();
    return found.isEmpty()
        ? answer(dns.resolveAll(name), reader)
        : CompletableFuture.completedFuture(found);
  }

  /**
   * The hosts and ports of a service such as {@code _kaiku._tcp.example.org} (RFC 2782), those with
   * the best priority first.
   */
  private CompletableFuture<List<Multiaddr>> services(String name) {
    DefaultDnsQuestion question;
    try {
      question = new DefaultDnsQuestion(name, DnsRecordType.SRV);
    } catch (IllegalArgumentException notAName) {
      return CompletableFuture.failedFuture(notAName);
    }
    return answer(
        anyFamily.resolveAll(question),
        records ->
            records.stream()
                .filter(DnsRawRecord.class::isInstance)
                .map(entry -> ((DnsRawRecord) entry).content())
                .filter(service -> service.readableBytes() > SERVICE_BYTES)
                .sorted(
                    Comparator.comparingInt(
                        service -> service.getUnsignedShort(service.readerIndex())))
                .flatMap(DnsResolver::host)
                .toList());
  }

  /**
   * Returns the target and port of an SRV record, which follow its priority and weight.
   *
   * @param service a view of the whole message, to which a compressed target points back
   */
  private static Stream<Multiaddr> host(ByteBuf service) {
    int port = service.getUnsignedShort(service.readerIndex() + SERVICE_BYTES - 2);
    try {
      String host =
          DefaultDnsRecordDecoder.decodeName(service.duplicate().skipBytes(SERVICE_BYTES));
      String name = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
      return Stream.of(Multiaddr.parse("/dns/" + name + "/tcp/" + port));
    } catch (MalformedException | DecoderException e) {
      return Stream.empty(); // malformed, or "." for no such service
    }
  }

  private static Multiaddr of(InetAddress ip) {
    return Multiaddr.of((ip instanceof Inet4Address ? "/ip4/" : "/ip6/") + ip.getHostAddress());
  }

  /**
   * The addresses in the {@code dnsaddr=} texts of a domain that end as the name did
   * (addressing/README.md, "dnsaddr"); what is malformed is left out.
   */
  private CompletableFuture<List<Multiaddr>> texts(String domain, Multiaddr rest) {
    DefaultDnsQuestion question;
    try {
      question = new DefaultDnsQuestion(DNSADDR_HOST + domain, DnsRecordType.TXT);
    } catch (IllegalArgumentException notAName) {
      return CompletableFuture.failedFuture(notAName);
    }
    return answer(
        anyFamily.resolveAll(question),
        records -> {
          List<Multiaddr> found = new ArrayList<>();
          int left = config.maxTextBytes();
          for (DnsRecord entry : records) {
            if (entry instanceof DnsRawRecord raw) {
              left -= raw.content().readableBytes();
              String text = left < 0 ? "" : text(raw.content());
              if (text.startsWith(DNSADDR_TEXT)) {
                addIfEndsIn(rest, text.substring(DNSADDR_TEXT.length()), found);
              }
            }
          }
          return found;
        });
  }

  private static void addIfEndsIn(Multiaddr rest, String text, List<Multiaddr> found) {
    try {
      Multiaddr address = Multiaddr.parse(text);
      List<Component> all = address.components();
      List<Component> end = rest.components();
      if (all.size() > end.size() && all.subList(all.size() - end.size(), all.size()).equals(end)) {
        found.add(address);
      }
    } catch (MalformedException e) {
      // Others of the answer may be of use.
    }
  }

  /** The strings of a TXT record, each with its length in front, as one text. */
  private static String text(ByteBuf content) {
    StringBuilder text = new StringBuilder(content.readableBytes());
    while (content.isReadable()) {
      int size = content.readUnsignedByte();
      if (size > content.readableBytes()) {
        return "";
      }
      byte[] part = new byte[size];
      content.readBytes(part);
      text.append(Bytes.wrap(part).utf8());
    }
    return text.toString();
  }

  /** What an answer says, read before its records are released. */
  private static <T> CompletableFuture<List<Multiaddr>> answer(
      Future<List<T>> query, Function<List<T>, List<Multiaddr>> reader) {
    CompletableFuture<List<Multiaddr>> answer = new CompletableFuture<>();
    query.addListener(
        done -> {
          if (!query.isSuccess()) {
            answer.completeExceptionally(query.cause());
            return;
          }
          List<T> records = query.getNow();
          try {
            answer.complete(reader.apply(records));
          } catch (RuntimeException e) {
            answer.completeExceptionally(e); // Netty would only log it
          } finally {
            records.forEach(ReferenceCountUtil::release);
          }
        });
    return answer;
  }

  private static String reason(Throwable failure) {
    if (DnsNameResolver.isTransportOrTimeoutError(failure)) {
      Throwable socket = Objects.requireNonNull(failure.getCause()).getCause();
      return socket == null
          ? NO_ANSWER
          : NO_ANSWER + " (" + TransportException.describe(socket) + ")";
    }
    if (failure.getCause() instanceof DnsErrorCauseException error
        && !error.getCode().equals(DnsResponseCode.NXDOMAIN)) {
      return "the DNS server responded with " + error.getCode();
    }
    return failure instanceof UnknownHostException
        ? "neither the hosts file nor DNS has an address for it"
        : String.valueOf(failure.getMessage());
  }

  private static void fail(CompletableFuture<List<Multiaddr>> result, Multiaddr name, String why) {
    result.completeExceptionally(new TransportException.ResolutionFailed(name, why));
  }

  private static DnsServerAddressStreamProvider servers(DnsConfig config) {
    if (!config.servers().isEmpty()) {
      return new SequentialDnsServerAddressStreamProvider(config.servers());
    }
    if (WINDOWS) {
      return DefaultDnsServerAddressStreamProvider.INSTANCE;
    }
    Fresh<DnsServerAddressStreamProvider> system = new Fresh<>(RESOLV_CONF, DnsResolver::servers);
    return host -> system.get().nameServerAddressStream(host);
  }

  /**
   * The servers of the system; if it names none, the one on this machine (resolv.conf(5)). Netty
   * would tell a public server the names of this network.
   */
  private static DnsServerAddressStreamProvider servers(File resolvConf) {
    try {
      var listed =
          new UnixResolverDnsServerAddressStreamProvider(resolvConf.getPath(), "/etc/resolver");
      // On macOS the file has only the default servers, and not those for the domains of a VPN.
      return MACOS ? DnsServerAddressStreamProviders.platformDefault() : listed;
    } catch (IOException | IllegalArgumentException none) {
      return new SequentialDnsServerAddressStreamProvider(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), DNS_PORT));
    }
  }

  /**
   * What a file says, read again when it has changed: Compose and Kubernetes rewrite theirs while
   * we run. Confined to the event loop.
   */
  private static final class Fresh<T> {
    private final File file;
    private final Function<File, T> reader;
    private @Nullable T value;
    private long modifiedMs;
    private long size;

    Fresh(File file, Function<File, T> reader) {
      this.file = file;
      this.reader = reader;
    }

    T get() {
      T known = value;
      if (known == null || modifiedMs != file.lastModified() || size != file.length()) {
        modifiedMs = file.lastModified();
        size = file.length();
        known = reader.apply(file);
        value = known;
      }
      return known;
    }
  }
}
