package io.kaiku.spring;

import static io.kaiku.spring.Sources.environment;
import static io.kaiku.spring.Sources.properties;
import static io.kaiku.spring.Sources.variables;
import static io.kaiku.spring.Sources.yaml;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.Banner;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.core.env.CompositePropertySource;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;

class SettingsBinderTest {
  private static final String PREFIX = "kaiku.bus.settings.";
  private static final String CALLERS = "services.access.Stock.callers";
  private static final String VARIABLE = "KAIKU_BUS_SETTINGS_SERVICES_ACCESS_STOCK_CALLERS";

  private static final List<Function<List<String>, PropertySource<?>>> LIST_FORMS =
      List.of(
          list -> yaml(PREFIX + CALLERS + ": " + list),
          list -> properties(PREFIX + CALLERS + "=" + list),
          list -> properties(PREFIX + CALLERS + "=" + String.join(",", list)),
          list -> properties(PREFIX + "services.access={Stock.callers = " + list + "}"),
          list -> properties(indexed(PREFIX + CALLERS, "[#]", list)),
          list -> properties(indexed(PREFIX + CALLERS, ".#", list)),
          list -> new MapPropertySource("map" + list, Map.of(PREFIX + CALLERS, list)),
          list -> variables(VARIABLE + "=" + String.join(",", list)),
          list -> variables(indexed(VARIABLE, "_#", list)),
          list -> variables(indexed(VARIABLE, "_#_", list)));

  @Test
  void everyFormOfAListReplacesEveryOther() {
    PropertySource<?> spelling = properties(PREFIX + "services.access.Stock.servers=s");
    for (var lower : LIST_FORMS) {
      for (var higher : LIST_FORMS) {
        for (List<String> list : List.of(List.<String>of(), List.of("d", "a"))) {
          Config bound = bind(spelling, lower.apply(List.of("a", "b", "c")), higher.apply(list));

          assertThat(bound.getObject("services.access").unwrapped())
              .as("form %d over form %d", LIST_FORMS.indexOf(higher), LIST_FORMS.indexOf(lower))
              .isEqualTo(Map.of("Stock", Map.of("servers", List.of("s"), "callers", list)));
        }
      }
    }
  }

  @Test
  void anApplicationLayersItsProfileVariablesAndArguments(@TempDir Path directory)
      throws IOException {
    Files.writeString(
        directory.resolve("application.yml"),
        PREFIX + "services.address-book: {One: [a, b], Two: [a, b], Three: [a, b], Four: [a, b]}");
    Files.writeString(
        directory.resolve("application-live.properties"),
        PREFIX + "services.address-book.One[0]=profile");
    var application =
        new SpringApplicationBuilder(Object.class)
            .bannerMode(Banner.Mode.OFF)
            .registerShutdownHook(false)
            .profiles("live")
            .environmentPrefix("shop");
    var environment = new StandardEnvironment();
    PropertySource<?> variables =
        variables("SHOP_KAIKU_BUS_SETTINGS_SERVICES_ADDRESS_BOOK_TWO=variable");
    environment.getPropertySources().replace(variables.getName(), variables);

    try (var context =
        application
            .environment(environment)
            .run(
                "--spring.config.location=" + directory + "/",
                "--" + PREFIX + "services.address-book.Three=argument",
                "--spring.application.json={\"" + PREFIX + "services.address-book.Four\": []}")) {
      assertThat(bind(context.getEnvironment()).getConfig("services.address-book"))
          .isEqualTo(
              ConfigFactory.parseString(
                  "One = [profile], Two = [variable], Three = [argument], Four = []"));
    }
  }

  @Test
  void thePartsOfACompositeSourceOverrideEachOther() {
    var server = new CompositePropertySource("configuration server");
    server.addFirstPropertySource(yaml(PREFIX + CALLERS + ": [a, b]"));
    server.addFirstPropertySource(yaml(PREFIX + CALLERS + ": [a]"));

    assertThat(bind(server).getStringList(CALLERS)).containsExactly("a");
  }

  @Test
  void randomNamesArriveUnchanged() {
    var random = new Random(7);
    String alphabet = "aZ09./-_:*# $ä注";
    for (int i = 0; i < 100; i++) {
      String name =
          random
              .ints(1 + random.nextInt(6), 0, alphabet.length())
              .mapToObj(index -> alphabet.substring(index, index + 1))
              .collect(Collectors.joining());
      String key =
          name.contains(".") || name.isBlank() || random.nextBoolean() ? "[" + name + "]" : name;

      Config bound = bind(yaml(PREFIX + "services.groups: {'" + key + "': {'" + key + "': [a]}}"));

      assertThat(bound.getObject("services.groups").unwrapped())
          .isEqualTo(Map.of(name, Map.of(name, List.of("a"))));
    }
  }

  @Test
  void everySettingHasAnEnvironmentVariable() {
    List<String> paths =
        ConfigFactory.defaultReferenceUnresolved()
            .withOnlyPath("kaiku")
            .resolve()
            .getConfig("kaiku")
            .entrySet()
            .stream()
            .map(Map.Entry::getKey)
            .toList();
    for (String hyphen : List.of("", "_")) {
      String[] all =
          paths.stream()
              .map(
                  path ->
                      (PREFIX + path)
                              .replace('.', '_')
                              .replace("-", hyphen)
                              .toUpperCase(Locale.ROOT)
                          + "=1")
              .toArray(String[]::new);

      assertThat(bind(variables(all)).entrySet().stream().map(Map.Entry::getKey).sorted().toList())
          .isEqualTo(paths.stream().sorted().toList());
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          durable.topics["a.b"].max-age=9d    | durable.topics."a.b".max-age = 9d
          durable.topics."a.b".maxAge=9d      | durable.topics."a.b".max-age = 9d
          [durable.topics."a/b".max-age]=9d   | durable.topics."a/b".max-age = 9d
          durable.topics[a.max-age]=9d        | durable.topics.a.max-age = 9d
          durable.topics[a.b]={max-age = 9d}  | durable.topics."a.b".max-age = 9d
          durable.topic.keepers[0]=/ip6/::1   | durable.topic.keepers = ["/ip6/::1"]
          durable.topic.keepers.eu=a, b       | durable.topic.keepers.eu = [a, b]
          durable.topic.readers=auto          | durable.topic.readers = auto
          dht.instances.Lan.mode=false        | dht.instances.Lan.mode = off
          proxy.url=socks5://127.0.0.1:1      | proxy.url = "socks5://127.0.0.1:1"
          services.timeout=3s # a comment     | services.timeout = 3s
          custom.rules[0].size=1              | custom.rules = [{size = 1}]
          """)
  void aPropertyBecomesItsSetting(String property, String hocon) {
    assertThat(bind(properties(PREFIX + property))).isEqualTo(ConfigFactory.parseString(hocon));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          streams.topics.shop.orders.publishers=a | "[shop.orders]"
          services.address-book.a.b[0]=a          | "[a.b]"
          services.access.Stock.callers[1]=c      | only a part of a list
          node.network=shop#2                     | starts a comment
          node.members-file=                      | has an empty value
          node.listen=[a                          | kaiku.bus.settings.node.listen
          """)
  void aPropertyThatCouldBeMisreadIsRejected(String property, String message) {
    assertThatThrownBy(
            () -> bind(yaml(PREFIX + CALLERS + ": [a, b]"), properties(PREFIX + property)))
        .hasMessageContaining(message);
  }

  @Test
  void aVariableThatMatchesTwoNamesIsRejected() {
    PropertySource<?> both = yaml(PREFIX + "services.access: {Stock.callers: a, stock.callers: b}");

    assertThat(bind(both).getStringList("services.access.stock.callers")).containsExactly("b");
    assertThatThrownBy(() -> bind(both, variables(VARIABLE + "=c")))
        .hasMessageContaining("[Stock, stock]");
  }

  @Test
  void propertiesWithoutEffectAreReported() {
    var environment =
        environment(
            properties(
                "kaiku.buss.network=a",
                PREFIX + "swarm.gater.allow-peers=",
                PREFIX + "access.a.callers=b",
                PREFIX + "node.network=a"),
            variables(
                "KAIKU_BUS_MEMBER_FILE=a",
                "KAIKU_NODE_NETWORK=a",
                "KAIKU_BUS_DATA_CENTRE=eu",
                "KAIKU_BUS_DURABLE_KEEP_0=a"));
    var properties = new KaikuProperties();
    properties.setMembersFile("");

    assertThat(new BusFactory(properties, environment).warnings())
        .satisfiesExactlyInAnyOrder(
            warning -> assertThat(warning).contains("allow-peers is empty"),
            warning ->
                assertThat(warning)
                    .contains("[KAIKU_BUS_MEMBER_FILE, KAIKU_NODE_NETWORK, kaiku.buss.network]"),
            warning -> assertThat(warning).contains("settings.access.a.callers has no effect"),
            warning -> assertThat(warning).contains("members-file is empty"));

    properties.getDurable().setKeep(List.of("${topic}"));
    assertThatThrownBy(() -> new BusFactory(properties, environment))
        .hasMessageContainingAll("unresolved placeholder", "kaiku.bus.durable.keep");
    properties.setNetwork("b");
    assertThatThrownBy(() -> new BusFactory(properties, environment))
        .hasMessageContaining("kaiku.bus.network would override");
  }

  @Test
  void aSettingThatCodeAddsOverridesTheSources() {
    var properties = new KaikuProperties();
    properties.getSettings().put(CALLERS, "[c]");

    var binder = new SettingsBinder(properties, environment(yaml(PREFIX + CALLERS + ": [a, b]")));

    assertThat(binder.layers().getLast().getStringList("kaiku." + CALLERS)).containsExactly("c");
  }

  private static String[] indexed(String name, String suffix, List<String> list) {
    return list.isEmpty()
        ? new String[] {name + "="}
        : IntStream.range(0, list.size())
            .mapToObj(i -> name + suffix.replace("#", String.valueOf(i)) + "=" + list.get(i))
            .toArray(String[]::new);
  }

  private static Config bind(PropertySource<?>... sources) {
    return bind(environment(sources));
  }

  private static Config bind(ConfigurableEnvironment environment) {
    return new SettingsBinder(new KaikuProperties(), environment)
        .layers().reversed().stream()
            .reduce(ConfigFactory.empty(), Config::withFallback)
            .getConfig("kaiku");
  }
}
