package io.kaiku.architecture;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.commonmark.node.Code;

/** Checks the keys of settings that the pages name outside their code blocks. */
final class ManualSettingKeys {
  private static final Pattern KEY =
      Pattern.compile("(?<section>kaiku\\.[a-z]+)(\\.[a-z][a-z0-9-]*)+");

  /** The sections whose keys {@code reference.conf} does not list. */
  private static final Pattern OPEN_SECTION =
      Pattern.compile("kaiku\\.(options|streams\\.topics|dht\\.instances|swarm\\.limits)\\..*");

  private static final List<String> MAY_NAME_OLD_KEYS =
      List.of("CHANGELOG.md", "expert-settings.md", "upgrading.md");

  private ManualSettingKeys() {}

  /**
   * Reports the keys that do not exist. Names outside the sections of {@code reference.conf}, such
   * as system properties, are accepted.
   */
  static List<String> unknownKeys(Manual manual) {
    Config reference = ConfigFactory.defaultReference();
    List<String> faults = new ArrayList<>();
    for (MarkdownPage page : manual.pages()) {
      if (MAY_NAME_OLD_KEYS.stream().anyMatch(page.path()::endsWith)) {
        continue;
      }
      for (Code code : page.nodes(Code.class)) {
        Matcher key = KEY.matcher(code.getLiteral());
        if (key.matches()
            && !OPEN_SECTION.matcher(key.group()).matches()
            && reference.hasPath(key.group("section"))
            && !reference.hasPath(key.group())) {
          faults.add(page.fault(code, "no such setting: " + key.group()));
        }
      }
    }
    return faults;
  }
}
