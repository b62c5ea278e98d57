package io.kaiku.netty.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.engine.IoEngine;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.dns.DnsRecordType;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.resolver.dns.DnsNameResolverBuilder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DnsResolverTest {
  private static final String PEER = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
  private static final String OTHER = "12D3KooWEuv7dLPjVwqWSmYm2Q6FGvnWATELnNKahjpmVTYYycCj";

  @TempDir private Path directory;
  private Path hosts;
  private LoopbackDnsServer server;
  private EventLoopGroup loops;
  private DnsResolver resolver;

  @BeforeEach
  void start() throws IOException {
    hosts = Files.writeString(directory.resolve("hosts"), "");
    server = new LoopbackDnsServer();
    loops = new MultiThreadIoEventLoopGroup(1, IoEngine.NIO.ioHandlers());
    use(DnsConfig.defaults());
  }

  @AfterEach
  void stop() {
    resolver.close();
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
    server.close();
  }

  @Test
  void ipv4() {
    server.add("eu.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    server.add("eu.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 2});
    assertThat(resolve("/dns4/eu.example.net/tcp/4001/p2p/" + PEER))
        .containsExactlyInAnyOrder(
            Multiaddr.of("/ip4/10.0.0.1/tcp/4001/p2p/" + PEER),
            Multiaddr.of("/ip4/10.0.0.2/tcp/4001/p2p/" + PEER));
  }

  @Test
  void torAndI2pNamesAreNeverLookedUp() {
    server.add("hidden.onion", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    for (String name :
        List.of(
            "/dns4/hidden.onion/tcp/1",
            "/dns/Hidden.ONION./tcp/1/p2p/" + PEER + "/p2p-circuit",
            "/dnsaddr/hidden.b32.i2p",
            "/dns/_kaiku._tcp.hidden.onion")) {
      assertThat(Wait.failure(resolver.resolve(Multiaddr.of(name), 1)))
          .hasMessageContaining("only through a proxy");
    }
  }

  /** The certificate must be verified against the name, which the IP address alone would lose. */
  @Test
  void hostNameIsKeptAsSni() {
    server.add("eu.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    Multiaddr named = Multiaddr.of("/ip4/10.0.0.1/tcp/443/tls/sni/eu.example.net/ws");
    assertThat(resolve("/dns4/eu.example.net/tcp/443/tls/ws")).containsExactly(named);
    assertThat(resolve("/dns4/eu.example.net/tcp/443/wss")).containsExactly(named);
    assertThat(resolve("/dns4/eu.example.net/tcp/443/tls/sni/other/ws"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/443/tls/sni/other/ws"));
  }

  /** RFC 2782 forbids compressing the target, but older servers do it (RFC 3597, section 4). */
  @Test
  void srvTargetMayBeCompressed() {
    // The question starts at offset 12, so "example.net" is at 12 + "6_kaiku4_tcp".length().
    server.add("_kaiku._tcp.example.net", DnsRecordType.SRV, srv(2, 'e', 'u', 0xc0, 24));
    assertThat(resolve("/dns/_kaiku._tcp.example.net"))
        .containsExactly(Multiaddr.of("/dns/eu.example.net/tcp/4001"));
  }

  @Test
  void malformedSrvTargetsAreSkipped() {
    server.add("_kaiku._tcp.example.net", DnsRecordType.SRV, srv(0xff, 0xff));
    server.add("_kaiku._tcp.example.net", DnsRecordType.SRV, srv(9, 'e', 'u'));
    server.add("_kaiku._tcp.example.net", DnsRecordType.SRV, srv(0xc0));
    server.addService("_kaiku._tcp.example.net", 1, 4002, "us.example.net");
    assertThat(resolve("/dns/_kaiku._tcp.example.net"))
        .containsExactly(Multiaddr.of("/dns/us.example.net/tcp/4002"));
  }

  @Test
  void serverFailureIsNotReportedAsAnUnknownName() {
    server.failWith(DnsResponseCode.SERVFAIL);
    assertThat(Wait.failure(resolver.resolve(Multiaddr.of("/dns4/eu.example.net/tcp/1"), 1)))
        .hasMessageContaining("the DNS server responded with ServFail");
  }

  /** Returns the data of an SRV record with port 4001 and these bytes as its target. */
  private static byte[] srv(int... target) {
    ByteBuffer data = ByteBuffer.allocate(6 + target.length).putInt(0).putShort((short) 4001);
    Arrays.stream(target).forEach(next -> data.put((byte) next));
    return data.array();
  }

  @Test
  void ipv6() {
    byte[] ip = new byte[16];
    ip[0] = 0x20;
    ip[1] = 0x01;
    ip[15] = 7;
    server.add("six.example.net", DnsRecordType.AAAA, ip);
    assertThat(resolve("/dns6/six.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip6/2001::7/tcp/1"));
  }

  @Test
  void bothFamiliesOrEither() {
    server.add("a.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    assertThat(resolve("/dns/a.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
    server.add("b.example.net", DnsRecordType.AAAA, new byte[16]);
    assertThat(resolve("/dns/b.example.net/tcp/1")).containsExactly(Multiaddr.of("/ip6/::/tcp/1"));
  }

  /** Compose and Kubernetes rewrite the hosts file, for example for {@code extra_hosts}. */
  @Test
  void theHostsFileComesFirstAndIsReadWhenItChanges() throws IOException {
    server.add("db", DnsRecordType.A, new byte[] {10, 0, 0, 9});
    assertThat(resolve("/dns/db/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.9/tcp/1"));
    Files.writeString(hosts, "10.0.0.1 db DB.example # ours\n10.0.0.2 db\nfd00::3 db\n");
    assertThat(resolve("/dns/Db/tcp/1"))
        .containsExactly(
            Multiaddr.of("/ip4/10.0.0.1/tcp/1"),
            Multiaddr.of("/ip4/10.0.0.2/tcp/1"),
            Multiaddr.of("/ip6/fd00::3/tcp/1"));
    assertThat(resolve("/dns4/db.example./tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
    assertThat(resolve("/dns6/db/tcp/1")).containsExactly(Multiaddr.of("/ip6/fd00::3/tcp/1"));
    Files.writeString(hosts, "10.0.0.44 db\n");
    assertThat(resolve("/dns/db/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.44/tcp/1"));
    Files.delete(hosts);
    assertThat(resolve("/dns/db/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.9/tcp/1"));
  }

  /** RFC 6761, 6.3. */
  @ParameterizedTest
  @ValueSource(strings = {"localhost", "localhost.", "LocalHost", "kaiku.localhost"})
  void localhostNeedsNeitherFileNorServer(String name) {
    server.dropAllQueries();
    assertThat(resolve("/dns/" + name + "/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/127.0.0.1/tcp/1"));
    assertThat(resolve("/dns4/" + name + "/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/127.0.0.1/tcp/1"));
    assertThat(resolve("/dns6/" + name + "/tcp/1")).containsExactly(Multiaddr.of("/ip6/::1/tcp/1"));
  }

  @Test
  void localhostResolvesWithSystemSettings() {
    resolver.close();
    resolver = new DnsResolver(loops.next(), IoEngine.NIO, DnsConfig.defaults());
    assertThat(resolve("/dns4/localhost/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/127.0.0.1/tcp/1"));
    assertThat(resolve("/dns/localhost/tcp/1")).contains(Multiaddr.of("/ip4/127.0.0.1/tcp/1"));
  }

  @Test
  void ipLiteralsResolveToThemselves() {
    server.dropAllQueries();
    assertThat(resolve("/dns/10.0.0.1/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
    assertThat(resolve("/dns6/fd00::1/tcp/1")).containsExactly(Multiaddr.of("/ip6/fd00::1/tcp/1"));
    assertThat(failure("/dns4/fd00::1/tcp/1")).hasMessageContaining("no usable record");
  }

  /** Kubernetes writes {@code search} and {@code options ndots} into resolv.conf. */
  @Test
  void shortNamesAreCompletedWithTheSearchDomains() {
    use(DnsConfig.defaults(), dns().searchDomains(List.of("prod.svc", "svc")).ndots(2));
    server.add("kaiku.prod.svc", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    server.add("kaiku.test.svc", DnsRecordType.A, new byte[] {10, 0, 0, 2});
    server.add("kaiku.test", DnsRecordType.A, new byte[] {10, 0, 0, 3});
    server.add("a.b.c", DnsRecordType.A, new byte[] {10, 0, 0, 4});
    assertThat(resolve("/dns/kaiku/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
    assertThat(resolve("/dns4/kaiku.test/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.2/tcp/1"));
    assertThat(resolve("/dns4/kaiku.test./tcp/1"))
        .as("a dot at the end makes it absolute")
        .containsExactly(Multiaddr.of("/ip4/10.0.0.3/tcp/1"));
    assertThat(resolve("/dns/a.b.c/tcp/1")).containsExactly(Multiaddr.of("/ip4/10.0.0.4/tcp/1"));
    assertThat(failure("/dns/kaiku./tcp/1")).hasMessageContaining("neither the hosts file nor DNS");
  }

  /** The response for a headless Kubernetes service can be too large for UDP. */
  @Test
  void allAddressesOfANameAreFound() {
    for (int i = 0; i < 100; i++) {
      server.add("headless.example", DnsRecordType.A, new byte[] {10, 0, 0, (byte) i});
    }
    assertThat(resolve("/dns/headless.example/tcp/1")).hasSize(100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"dns", "dns4"})
  void lostQueryIsRetried(String protocol) {
    server.add("eu.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    server.dropQueries(1);
    assertThat(resolve("/" + protocol + "/eu.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
  }

  @Test
  void dnsaddrResultsAreFilteredByPeerId() {
    String wanted = "/ip4/10.0.0.1/tcp/4001/p2p/" + PEER;
    String named = "/dns4/eu.example.net/tcp/4001/p2p/" + PEER;
    server.addText("_dnsaddr.example.net", "dnsaddr=" + wanted);
    server.addText("_dnsaddr.example.net", "dnsaddr=" + named);
    server.addText("_dnsaddr.example.net", "dnsaddr=/ip4/10.0.0.9/tcp/4001/p2p/" + OTHER);
    server.addText("_dnsaddr.example.net", "dnsaddr=/not/an/address");
    server.addText("_dnsaddr.example.net", "v=spf1 -all");
    assertThat(resolve("/dnsaddr/example.net/p2p/" + PEER))
        .containsExactlyInAnyOrder(Multiaddr.of(wanted), Multiaddr.of(named));
    assertThat(resolve("/dnsaddr/example.net")).hasSize(3);
  }

  @Test
  void srvResultsAreSortedByPriority() {
    server.addService("_kaiku._tcp.example.net", 20, 4002, "two.example.net");
    server.addService("_kaiku._tcp.example.net", 10, 4001, "one.example.net");
    server.addService("_kaiku._tcp.example.net", 30, 1, "");
    server.add("_kaiku._tcp.example.net", DnsRecordType.SRV, new byte[3]);
    assertThat(resolve("/dns/_kaiku._tcp.example.net"))
        .containsExactly(
            Multiaddr.of("/dns/one.example.net/tcp/4001"),
            Multiaddr.of("/dns/two.example.net/tcp/4002"));
  }

  @Test
  void resultCountIsLimited() {
    for (int i = 0; i < 20; i++) {
      server.add("many.example.net", DnsRecordType.A, new byte[] {10, 0, 0, (byte) i});
    }
    assertThat(Wait.value(resolver.resolve(Multiaddr.of("/dns4/many.example.net/tcp/1"), 3)))
        .hasSize(3);
  }

  @Test
  void txtBytesAreLimited() {
    use(new DnsConfig(List.of(), 5_000, 512));
    String filler = "/ip6/2001:db8:1111:2222:3333:4444:5555:";
    for (int i = 0; i < 10; i++) {
      server.addText("_dnsaddr.example.net", "dnsaddr=" + filler + i + "/tcp/4001/p2p/" + PEER);
    }
    assertThat(resolve("/dnsaddr/example.net")).hasSizeBetween(1, 5);
  }

  @Test
  void anUnknownNameFails() {
    assertThat(failure("/dns4/nobody.example.net/tcp/1"))
        .isInstanceOf(TransportException.ResolutionFailed.class)
        .hasMessageContaining("nobody.example.net");
  }

  @Test
  void recordsWithoutAnAddressFail() {
    server.addText("_dnsaddr.example.net", "dnsaddr=nonsense");
    assertThat(failure("/dnsaddr/example.net")).hasMessageContaining("no usable record");
  }

  @Test
  void silentServerCausesATimeout() throws IOException {
    use(new DnsConfig(List.of(), 200, 64 * 1024));
    server.dropAllQueries();
    assertThat(failure("/dns4/eu.example.net/tcp/1"))
        .isInstanceOf(TransportException.ResolutionFailed.class)
        .hasMessageContainingAll("eu.example.net", "kaiku.netty.dns.servers");
    Files.writeString(hosts, "10.0.0.1 eu.example.net");
    assertThat(resolve("/dns4/eu.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
  }

  @Test
  void cnameIsFollowedButNotCached() {
    server.add("one.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    server.add("two.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 2});
    server.alias("alias.example.net", "one.example.net");
    assertThat(resolve("/dns4/alias.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.1/tcp/1"));
    server.alias("alias.example.net", "two.example.net");
    assertThat(resolve("/dns4/alias.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.2/tcp/1"));
  }

  @Test
  void onlyAQueryCreatesAClient() throws IOException {
    Files.writeString(hosts, "10.0.0.9 listed.example.net\n");
    resolver.close();
    resolver =
        new DnsResolver(
            loops.next(),
            DnsConfig.defaults(),
            hosts.toFile(),
            () -> {
              throw new IllegalStateException("too many open files");
            });

    assertThat(resolve("/dns4/listed.example.net/tcp/1"))
        .containsExactly(Multiaddr.of("/ip4/10.0.0.9/tcp/1"));
    assertThat(failure("/dns4/eu.example.net/tcp/1")).hasMessageContaining("too many open files");
  }

  @Test
  void aClosedResolverCreatesNoClient() {
    server.add("eu.example.net", DnsRecordType.A, new byte[] {10, 0, 0, 1});
    resolver.close();

    assertThat(failure("/dns4/eu.example.net/tcp/1")).hasMessageContaining("closed");
  }

  @Test
  void lookupAfterCloseFails() {
    resolver.close();
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
    assertThat(failure("/dns4/eu.example.net/tcp/1"))
        .isInstanceOf(TransportException.ResolutionFailed.class)
        .hasMessageContaining("closed");
  }

  private void use(DnsConfig config) {
    use(config, dns().searchDomains(List.of()));
  }

  private void use(DnsConfig config, DnsNameResolverBuilder dns) {
    if (resolver != null) {
      resolver.close();
    }
    DnsConfig withServer =
        new DnsConfig(List.of(server.address()), config.timeoutMs(), config.maxTextBytes());
    resolver = new DnsResolver(loops.next(), withServer, hosts.toFile(), () -> dns);
  }

  private DnsNameResolverBuilder dns() {
    return new DnsNameResolverBuilder(loops.next())
        .datagramChannelType(NioDatagramChannel.class)
        .socketChannelType(NioSocketChannel.class);
  }

  private List<Multiaddr> resolve(String name) {
    return Wait.value(resolver.resolve(Multiaddr.of(name), 100));
  }

  private Throwable failure(String name) {
    return Wait.failure(resolver.resolve(Multiaddr.of(name), 100));
  }
}
