package io.kaiku.wire.pnet;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NetworkKeyTest {
  private static final String HEADER = "/key/swarm/psk/1.0.0/\n";
  private static final String HEX =
      "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

  @ParameterizedTest
  @ValueSource(
      strings = {
        HEADER + "/base64/\nABEiM0RVZneImaq7zN3u/wARIjNEVWZ3iJmqu8zd7v8=\n",
        HEADER + "/base64/\nABEiM0RVZneImaq7zN3u/wARIjNEVWZ3iJmqu8zd7v8",
        "# ours\n" + HEADER + "/base16/\n" + HEX + " # until May\n",
        "\uFEFF" + HEADER + "/base16/\n" + HEX
      })
  void readsTextEncodings(String text) throws MalformedException {
    var utf16 = Bytes.wrap(("\uFEFF" + text).getBytes(UTF_16LE));

    assertThat(NetworkKey.parse(text).getFirst().secret()).isEqualTo(Bytes.fromHex(HEX).toArray());
    assertThat(NetworkKey.parse(utf16)).isEqualTo(NetworkKey.parse(text));
  }

  /** The binary keys consist mostly of bytes that are special in text, such as line endings. */
  @Test
  void readsRandomKeysInMixedEncodings() throws MalformedException {
    byte[] alphabet = {'\n', '\r', '#', ' ', 0, (byte) 0xff, 'a'};
    for (int seed = 0; seed < 500; seed++) {
      var random = new SplittableRandom(seed);
      var ending = random.nextBoolean() ? "\n" : "\r\n";
      var secrets = new ArrayList<Bytes>();
      var file = Bytes.EMPTY;
      for (int keys = random.nextInt(1, 4); keys > 0; keys--) {
        byte[] raw = new byte[32];
        for (int i = 0; i < raw.length; i++) {
          raw[i] = alphabet[random.nextInt(alphabet.length)];
        }
        var secret = Bytes.wrap(raw);
        var base64 = Base64.getEncoder().encodeToString(raw);
        var bodies =
            List.of(
                Bytes.utf8("/bin/" + ending).concat(secret),
                Bytes.utf8("/bin/" + ending).concat(secret, Bytes.utf8(ending)),
                Bytes.utf8("/base16/" + ending + secret.hex() + ending),
                Bytes.utf8("/base64/" + ending + base64 + ending));
        secrets.add(secret);
        file = file.concat(Bytes.utf8(HEADER.strip() + ending), bodies.get(random.nextInt(4)));
      }

      assertThat(NetworkKey.parse(file).stream().map(key -> Bytes.wrap(key.secret())))
          .as("seed %d", seed)
          .containsExactlyElementsOf(secrets);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        HEX,
        HEADER + HEX,
        HEADER + "/base16/\n" + HEX + "0",
        HEADER + "/base16/\n" + HEX + "00",
        HEADER + "/base64/\n" + HEX,
        HEADER + "/bin/\n" + HEX,
        HEADER + "/bin/\n00112233"
      })
  void errorsNameTheLineButNotTheKey(String text) {
    assertThatThrownBy(() -> NetworkKey.parse(text))
        .isInstanceOf(MalformedException.class)
        .hasMessageMatching(".*line \\d.*")
        .hasMessageNotContaining("00112233")
        .hasNoCause();
  }
}
