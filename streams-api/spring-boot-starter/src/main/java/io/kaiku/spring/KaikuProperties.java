package io.kaiku.spring;

import com.typesafe.config.ConfigValueFactory;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;

/**
 * The properties under {@code kaiku.bus}. The library's own settings go below {@code
 * kaiku.bus.settings}.
 */
@ConfigurationProperties(value = "kaiku.bus", ignoreUnknownFields = false)
public class KaikuProperties {
  /** Addresses of other services, as host:port or multiaddrs. One that can be reached is enough. */
  private List<String> seeds = new ArrayList<>();

  /** Addresses to listen on, such as 0.0.0.0:4001. The default is a free port on all interfaces. */
  private List<String> listen = new ArrayList<>();

  /** Name of the network. Services with different names do not connect. */
  private @Nullable String network;

  /** Label of the data centre in which this service runs. */
  private @Nullable String dataCentre;

  /**
   * File with the key of this service, which is created if it is missing. Without it, each start
   * has a new peer ID.
   */
  private @Nullable String keyFile;

  /** Directory in which the key and the known peers are kept across restarts. */
  private @Nullable String dataDirectory;

  /** File with the key of a private network. */
  private @Nullable String networkKeyFile;

  /** File with the peer IDs that may connect. */
  private @Nullable String membersFile;

  /** File with a ticket from "kaiku ticket". By default, the ticket is taken from KAIKU_TICKET. */
  private @Nullable String ticketFile;

  /** Directory with the certificate of this service: tls.crt, tls.key and ca.crt. */
  private @Nullable String serviceCertificates;

  /** SOCKS5 proxy through which all connections are made, such as socks5://127.0.0.1:9050. */
  private @Nullable String proxy;

  /**
   * Further settings by their key below "kaiku" in reference.conf, such as services.timeout. The
   * values are text, lists or HOCON.
   */
  private Map<String, String> settings = new LinkedHashMap<>();

  private final Durable durable = new Durable();

  public List<String> getSeeds() {
    return seeds;
  }

  public void setSeeds(List<String> seeds) {
    this.seeds = seeds;
  }

  public List<String> getListen() {
    return listen;
  }

  public void setListen(List<String> listen) {
    this.listen = listen;
  }

  public @Nullable String getNetwork() {
    return network;
  }

  public void setNetwork(@Nullable String network) {
    this.network = network;
  }

  public @Nullable String getDataCentre() {
    return dataCentre;
  }

  public void setDataCentre(@Nullable String dataCentre) {
    this.dataCentre = dataCentre;
  }

  public @Nullable String getKeyFile() {
    return keyFile;
  }

  public void setKeyFile(@Nullable String keyFile) {
    this.keyFile = keyFile;
  }

  public @Nullable String getDataDirectory() {
    return dataDirectory;
  }

  public void setDataDirectory(@Nullable String dataDirectory) {
    this.dataDirectory = dataDirectory;
  }

  public @Nullable String getNetworkKeyFile() {
    return networkKeyFile;
  }

  public void setNetworkKeyFile(@Nullable String networkKeyFile) {
    this.networkKeyFile = networkKeyFile;
  }

  public @Nullable String getServiceCertificates() {
    return serviceCertificates;
  }

  public @Nullable String getTicketFile() {
    return ticketFile;
  }

  public void setTicketFile(@Nullable String ticketFile) {
    this.ticketFile = ticketFile;
  }

  public void setServiceCertificates(@Nullable String serviceCertificates) {
    this.serviceCertificates = serviceCertificates;
  }

  public @Nullable String getMembersFile() {
    return membersFile;
  }

  public void setMembersFile(@Nullable String membersFile) {
    this.membersFile = membersFile;
  }

  public @Nullable String getProxy() {
    return proxy;
  }

  public void setProxy(@Nullable String proxy) {
    this.proxy = proxy;
  }

  public Map<String, String> getSettings() {
    return settings;
  }

  public void setSettings(Map<String, String> settings) {
    this.settings = settings;
  }

  public Durable getDurable() {
    return durable;
  }

  /** Returns a builder with these properties, except those that {@link SettingsBinder} reads. */
  EventBusBuilder toBuilder() {
    EventBusBuilder builder = EventBus.builder().seeds(seeds.toArray(String[]::new));
    if (!listen.isEmpty()) {
      builder.listen(listen.toArray(String[]::new));
    }
    given(network).ifPresent(builder::network);
    given(dataCentre).ifPresent(builder::dataCentre);
    given(keyFile).map(Path::of).ifPresent(builder::keyFile);
    given(dataDirectory).map(Path::of).ifPresent(builder::dataFolder);
    given(networkKeyFile).map(Path::of).ifPresent(builder::networkKeyFile);
    given(membersFile).map(Path::of).ifPresent(builder::membersFile);
    given(ticketFile).map(Path::of).ifPresent(builder::ticketFile);
    given(serviceCertificates).map(Path::of).ifPresent(builder::serviceCertificates);
    given(proxy).ifPresent(builder::proxy);
    durable.applyTo(builder);
    return builder;
  }

  private static Optional<String> given(@Nullable String value) {
    return Optional.ofNullable(value).filter(text -> !text.isBlank());
  }

  /** The properties under {@code kaiku.bus.durable}. */
  public static class Durable {
    /**
     * Durable topics whose events this service stores, in the order of kaiku.durable.topic.order.
     */
    private List<String> keep = new ArrayList<>();

    /** Durable topics whose events this service stores in one order. */
    private List<String> keepOrdered = new ArrayList<>();

    /**
     * Ordered topics that are created at the start unless they exist. A TopicDefinition bean does
     * the same, and can state properties.
     */
    private List<String> declare = new ArrayList<>();

    /** Data centres in which the topics of "declare" are replicated. The default is none. */
    private List<String> sites = new ArrayList<>();

    /** Directory in which the events are stored. The default is "events" in the data directory. */
    private @Nullable String directory;

    /**
     * Keepers of the durable topics by data centre, each as a peer ID or an address that ends in
     * one. Without them, a service that keeps a topic is its only keeper.
     */
    private Map<String, List<String>> keepers = new LinkedHashMap<>();

    /**
     * Durable topics to which KaikuOutbox publishes. This service runs an outbox publisher for
     * each.
     */
    private List<String> outbox = new ArrayList<>();

    public List<String> getKeep() {
      return keep;
    }

    public void setKeep(List<String> keep) {
      this.keep = keep;
    }

    public List<String> getKeepOrdered() {
      return keepOrdered;
    }

    public void setKeepOrdered(List<String> keepOrdered) {
      this.keepOrdered = keepOrdered;
    }

    public List<String> getDeclare() {
      return declare;
    }

    public void setDeclare(List<String> declare) {
      this.declare = declare;
    }

    public List<String> getSites() {
      return sites;
    }

    public void setSites(List<String> sites) {
      this.sites = sites;
    }

    public @Nullable String getDirectory() {
      return directory;
    }

    public void setDirectory(@Nullable String directory) {
      this.directory = directory;
    }

    public Map<String, List<String>> getKeepers() {
      return keepers;
    }

    public void setKeepers(Map<String, List<String>> keepers) {
      this.keepers = keepers;
    }

    public List<String> getOutbox() {
      return outbox;
    }

    public void setOutbox(List<String> outbox) {
      this.outbox = outbox;
    }

    private void applyTo(EventBusBuilder builder) {
      if (!keep.isEmpty()) {
        builder.keep(keep.toArray(String[]::new));
      }
      if (!keepOrdered.isEmpty()) {
        builder.keepOrdered(keepOrdered.toArray(String[]::new));
      }
      given(directory).ifPresent(path -> set(builder, "directory", path));
      if (!keepers.isEmpty()) {
        set(builder, "topic.keepers", keepers);
      }
    }

    private static void set(EventBusBuilder builder, String key, Object value) {
      builder.peer().config(ConfigValueFactory.fromAnyRef(value).atPath("kaiku.durable." + key));
    }
  }
}
