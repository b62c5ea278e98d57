package io.kaiku.lab.bench.soak;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("measures the memory of the whole process")
class ResourceTest {
  private static long directMemory() throws IOException {
    return Resource.DIRECT.measure(Path.of(""));
  }

  @Test
  void theFirstBufferOfARareSizeIsNoGrowth() throws IOException {
    long before = directMemory();

    Stream.of(8_300, 12_000, 16_500)
        .forEach(size -> ByteBufAllocator.DEFAULT.directBuffer(size).release());

    assertThat((double) (directMemory() - before)).isLessThan(Resource.DIRECT.tolerance);
  }

  @Test
  void pooledBuffersThatAreNotReleasedAreGrowth() throws IOException {
    long before = directMemory();

    List<ByteBuf> held =
        Stream.generate(() -> ByteBufAllocator.DEFAULT.directBuffer(12_000)).limit(512).toList();
    long after = directMemory();
    held.forEach(ByteBuf::release);

    assertThat((double) (after - before)).isGreaterThan(Resource.DIRECT.tolerance);
  }
}
