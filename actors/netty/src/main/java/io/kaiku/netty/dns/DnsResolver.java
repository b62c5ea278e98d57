package io.kaiku.netty.dns;

import static io.netty.resolver.ResolvedAddressTypes.IPV4_ONLY;
import static io.netty.resolver.ResolvedAddressTypes.IPV4_PREFERRED;
import static io.netty.resolver.ResolvedAddressTypes.IPV6_ONLY;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.proxy.ProxyUrl;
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
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves {@code /dns}, {@code /dns4}, {@code /dns6} and {@code /dnsaddr} addresses as the
 * operating system would: first from the hosts file, then by DNS with the system's servers and
 * search domains. Queries run on one event loop. Thread-safe.
 *
 * <p>Nothing is cached, because remote peers would control both the number of cached names and
 * their TTLs.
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

  /** Bytes of priority, weight and port that precede the target in an SRV record. */
  private static final int SRV_TARGET_OFFSET = 6;

  private static final String DNSADDR_DOMAIN_PREFIX = "_dnsaddr.";
  private static final String DNSADDR_TXT_PREFIX = "dnsaddr=";

  private static final String CLOSED = "the transports are closed";
  private static final String NO_RESPONSE =
      "no DNS server responded; set kaiku.netty.dns.servers to a working one, or use an IP address";

  private final EventLoop loop;
  private final DnsConfig config;
  private final ReloadingFile<HostsFileEntriesProvider> hosts;
  private final Supplier<DnsNameResolverBuilder> options;

  /** Each is created by its first query, because that would slow down the start. */
  private final Map<ResolvedAddressTypes, DnsNameResolver> clients = new HashMap<>();

  private boolean isClosed;

  /** Creates a resolver. The event loop must belong to the given engine. */
  public DnsResolver(EventLoop loop, IoEngine engine, DnsConfig config) {
    this(
        loop,
        config,
        HOSTS,
        () ->
            new DnsNameResolverBuilder(loop)
                .datagramChannelType(engine.datagramChannel())
                .socketChannelType(engine.socketChannel().asSubclass(SocketChannel.class)));
  }

  /** Creates a resolver with a custom hosts file and resolver options, for tests. */
  DnsResolver(
      EventLoop loop, DnsConfig config, File hosts, Supplier<DnsNameResolverBuilder> options) {
    this.loop = loop;
    this.config = config;
    this.hosts = new ReloadingFile<>(hosts, HostsFileEntriesProvider.parser()::parseSilently);
    this.options = options;
  }

  /** Runs a query with the client for some address families. */
  private synchronized <T> Future<T> query(
      ResolvedAddressTypes families, Function<DnsNameResolver, Future<T>> query) {
    if (isClosed) {
      return loop.newFailedFuture(new IOException(CLOSED));
    }
    try {
      return query.apply(clients.computeIfAbsent(families, this::newClient));
    } catch (RuntimeException e) {
      return loop.newFailedFuture(e);
    }
  }

  private DnsNameResolver newClient(ResolvedAddressTypes families) {
    return options
        .get()
        .nameServerProvider(servers(config))
        .hostsFileEntriesResolver((host, types) -> null) // we check the hosts file ourselves
        .queryTimeoutMillis(Math.max(1, config.timeoutMs() / 5))
        .maxQueriesPerResolve(MAX_QUERIES)
        .resolveCache(NoopDnsCache.INSTANCE)
        .cnameCache(NoopDnsCnameCache.INSTANCE)
        .authoritativeDnsServerCache(NoopAuthoritativeDnsServerCache.INSTANCE)
        .resolvedAddressTypes(families)
        .build();
  }

  @Override
  public CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int maxAddresses) {
    CompletableFuture<List<Multiaddr>> result = new CompletableFuture<>();
    // A query would reveal the hidden service to the DNS server (RFC 7686, section 2).
    if (name.decapsulate(Protocol.P2P_CIRCUIT).scope() == AddressScope.OVERLAY) {
      fail(
          result,
          name,
          "Tor and I2P names are reachable only through a proxy; set " + ProxyUrl.SETTING);
      return result;
    }
    try {
      loop.execute(() -> startLookup(name, maxAddresses, result));
    } catch (RejectedExecutionException loopTerminated) {
      fail(result, name, CLOSED);
    }
    return result;
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    clients.values().forEach(DnsNameResolver::close);
  }

  private void startLookup(
      Multiaddr name, int maxAddresses, CompletableFuture<List<Multiaddr>> result) {
    Future<?> timeout =
        loop.schedule(
            () -> fail(result, name, NO_RESPONSE), config.timeoutMs(), TimeUnit.MILLISECONDS);
    CompletionStage<?> unused = result.whenComplete((found, failure) -> timeout.cancel(false));
    lookUpWithRetries(name, maxAddresses, result);
  }

  /**
   * Repeats the lookup after each query timeout until the overall timeout, since UDP may lose
   * packets.
   */
  private void lookUpWithRetries(
      Multiaddr name, int maxAddresses, CompletableFuture<List<Multiaddr>> result) {
    CompletionStage<?> unused =
        lookUp(name)
            .whenComplete(
                (found, failure) -> {
                  if (failure == null && !found.isEmpty()) {
                    result.complete(found.stream().distinct().limit(maxAddresses).toList());
                  } else if (failure == null) {
                    fail(result, name, "the name has no usable record");
                  } else if (!DnsNameResolver.isTimeoutError(failure)) {
                    fail(result, name, reason(failure));
                  } else if (!result.isDone()) {
                    lookUpWithRetries(name, maxAddresses, result);
                  }
                });
  }

  private CompletableFuture<List<Multiaddr>> lookUp(Multiaddr name) {
    if (name.isEmpty()) {
      return CompletableFuture.completedFuture(List.of());
    }
    Component first = name.components().getFirst();
    Multiaddr rest = withSni(first, name.components().subList(1, name.components().size()));
    return switch (first.protocol()) {
      case DNS ->
          first.text().startsWith("_") && rest.isEmpty()
              ? lookUpSrv(first.text())
              : host(first.text(), IPV4_PREFERRED, InetAddress.class, rest);
      case DNS4 -> host(first.text(), IPV4_ONLY, Inet4Address.class, rest);
      case DNS6 -> host(first.text(), IPV6_ONLY, Inet6Address.class, rest);
      case DNSADDR -> lookUpDnsaddr(first.text(), rest);
      default -> CompletableFuture.completedFuture(List.of(name));
    };
  }

  /**
   * Returns the components after the host name, with that name added as {@code /sni} where TLS must
   * verify it (libp2p specs: addressing, "sni").
   */
  private static Multiaddr withSni(Component host, List<Component> rest) {
    boolean hasSni = rest.stream().anyMatch(part -> part.protocol() == Protocol.SNI);
    List<Component> parts = new ArrayList<>();
    for (Component part : rest) {
      boolean secureWebSocket = part.protocol() == Protocol.WSS;
      if (hasSni || host.protocol() == Protocol.DNSADDR) {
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

  /** Resolves a host name to addresses of the given family, and appends {@code rest} to each. */
  private CompletableFuture<List<Multiaddr>> host(
      String name,
      ResolvedAddressTypes types,
      Class<? extends InetAddress> family,
      Multiaddr rest) {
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
        ? readResponse(query(types, dns -> dns.resolveAll(name)), reader)
        : CompletableFuture.completedFuture(found);
  }

  /**
   * Resolves an SRV name such as {@code _kaiku._tcp.example.org} (RFC 2782) to hosts and ports,
   * most preferred first.
   */
  private CompletableFuture<List<Multiaddr>> lookUpSrv(String name) {
    DefaultDnsQuestion question;
    try {
      question = new DefaultDnsQuestion(name, DnsRecordType.SRV);
    } catch (IllegalArgumentException invalidName) {
      return CompletableFuture.failedFuture(invalidName);
    }
    return readResponse(
        query(IPV4_PREFERRED, dns -> dns.resolveAll(question)),
        records ->
            records.stream()
                .filter(DnsRawRecord.class::isInstance)
                .map(entry -> ((DnsRawRecord) entry).content())
                .filter(service -> service.readableBytes() > SRV_TARGET_OFFSET)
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
    int port = service.getUnsignedShort(service.readerIndex() + SRV_TARGET_OFFSET - 2);
    try {
      String host =
          DefaultDnsRecordDecoder.decodeName(service.duplicate().skipBytes(SRV_TARGET_OFFSET));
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
   * Returns the addresses in a domain's {@code dnsaddr=} TXT records that end with {@code rest}
   * (libp2p specs: addressing, "dnsaddr"). Malformed records are skipped.
   */
  private CompletableFuture<List<Multiaddr>> lookUpDnsaddr(String domain, Multiaddr rest) {
    DefaultDnsQuestion question;
    try {
      question = new DefaultDnsQuestion(DNSADDR_DOMAIN_PREFIX + domain, DnsRecordType.TXT);
    } catch (IllegalArgumentException invalidName) {
      return CompletableFuture.failedFuture(invalidName);
    }
    return readResponse(
        query(IPV4_PREFERRED, dns -> dns.resolveAll(question)),
        records -> {
          List<Multiaddr> found = new ArrayList<>();
          int left = config.maxTextBytes();
          for (DnsRecord entry : records) {
            if (entry instanceof DnsRawRecord raw) {
              left -= raw.content().readableBytes();
              String text = left < 0 ? "" : decodeTxt(raw.content());
              if (text.startsWith(DNSADDR_TXT_PREFIX)) {
                addIfEndsWith(rest, text.substring(DNSADDR_TXT_PREFIX.length()), found);
              }
            }
          }
          return found;
        });
  }

  private static void addIfEndsWith(Multiaddr rest, String text, List<Multiaddr> found) {
    try {
      Multiaddr address = Multiaddr.parse(text);
      List<Component> all = address.components();
      List<Component> end = rest.components();
      if (all.size() > end.size() && all.subList(all.size() - end.size(), all.size()).equals(end)) {
        found.add(address);
      }
    } catch (MalformedException e) {
      // Skip this record; the remaining ones may be valid.
    }
  }

  /** Concatenates the length-prefixed strings of a TXT record. Returns "" if it is malformed. */
  private static String decodeTxt(ByteBuf content) {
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

  /** Converts the records of a response to addresses, and then releases the records. */
  private static <T> CompletableFuture<List<Multiaddr>> readResponse(
      Future<List<T>> query, Function<List<T>, List<Multiaddr>> reader) {
    CompletableFuture<List<Multiaddr>> result = new CompletableFuture<>();
    query.addListener(
        done -> {
          if (!query.isSuccess()) {
            result.completeExceptionally(query.cause());
            return;
          }
          List<T> records = query.getNow();
          try {
            result.complete(reader.apply(records));
          } catch (RuntimeException e) {
            result.completeExceptionally(e); // Netty would only log it
          } finally {
            records.forEach(ReferenceCountUtil::release);
          }
        });
    return result;
  }

  private static String reason(Throwable failure) {
    if (DnsNameResolver.isTransportOrTimeoutError(failure)) {
      Throwable socket = Objects.requireNonNull(failure.getCause()).getCause();
      return socket == null
          ? NO_RESPONSE
          : NO_RESPONSE + " (" + TransportException.describe(socket) + ")";
    }
    if (failure.getCause() instanceof DnsErrorCauseException error
        && !error.getCode().equals(DnsResponseCode.NXDOMAIN)) {
      return "the DNS server responded with " + error.getCode();
    }
    return failure instanceof UnknownHostException
        ? "neither the hosts file nor DNS has an address for the name"
        : Causes.describe(failure);
  }

  private static void fail(
      CompletableFuture<List<Multiaddr>> result, Multiaddr name, String reason) {
    result.completeExceptionally(new TransportException.ResolutionFailed(name, reason));
  }

  private static DnsServerAddressStreamProvider servers(DnsConfig config) {
    if (!config.servers().isEmpty()) {
      return new SequentialDnsServerAddressStreamProvider(config.servers());
    }
    if (WINDOWS) {
      return DefaultDnsServerAddressStreamProvider.INSTANCE;
    }
    ReloadingFile<DnsServerAddressStreamProvider> system =
        new ReloadingFile<>(RESOLV_CONF, DnsResolver::servers);
    return host -> system.get().nameServerAddressStream(host);
  }

  /**
   * Returns the system's DNS servers, or localhost if none is configured, as resolv.conf(5)
   * specifies. Netty's own fallback would leak internal names to a public server.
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
   * The parsed content of a file, reloaded when the file changes, because Compose and Kubernetes
   * rewrite the hosts and resolver files at run time. Confined to the event loop.
   */
  private static final class ReloadingFile<T> {
    private final File file;
    private final Function<File, T> reader;
    private @Nullable T value;
    private long modifiedMs;
    private long size;

    ReloadingFile(File file, Function<File, T> reader) {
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
