package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserDocsTest {
  @TempDir Path source;

  @Test
  void onlyTheCodeOfPagesForUsersAndOfApiExamplesCounts() throws IOException {
    write("README.md", "Prose and `readme`.");
    write("deploy/docs/guide/a.md", "Prose.\n\n```\nguide\n```\n");
    write("deploy/docs/reference/b.md", "`reference`");
    write("deploy/docs/reference/upgrading.md", "`history`");
    write("deploy/docs/modules/c.md", "`module`");
    write("deploy/docs/internals/d.md", "`internals`");
    write(Build.API_LIST, "a.Api");
    write("m/src/main/java/a/Api.java", "/** Prose <pre>example</pre> */");
    write("m/src/main/java/a/Other.java", "/** <pre>other</pre> */");

    assertThat(UserDocs.of(new Build(source, List.of())).words("\\w{4,}"))
        .containsExactlyInAnyOrder("readme", "guide", "reference", "module", "example");
  }

  @Test
  void aJavaTypeIsShownByItsNameOrThroughAShownMember() {
    List<String> released =
        List.of(
            "type io/kaiku/Bus 1 - java/lang/Object",
            "  method <init> ()V 1 -",
            "  method topic ()Lio/kaiku/Topic; 1 -",
            "  method wiring ()Lio/kaiku/Wiring; 1 -",
            "type io/kaiku/Topic 1 - java/lang/Object",
            "  method publish ()V 1 -",
            "type io/kaiku/Wiring 1 - java/lang/Object",
            "  method publish ()V 1 -");

    assertThat(new JavaSurface().shown(released, new UserDocs("Bus bus; bus.topic().publish();")))
        .containsExactly(
            "io.kaiku.Bus", "io.kaiku.Bus#topic", "io.kaiku.Topic", "io.kaiku.Topic#publish");
  }

  private void write(String name, String content) throws IOException {
    Files.createDirectories(source.resolve(name).getParent());
    Files.writeString(source.resolve(name), content);
  }
}
