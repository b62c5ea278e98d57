package io.kaiku.nats.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.nats.FieldTable;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ApiFieldsTest {
  @Test
  void theReferenceHasTheTableOfTheGateway() throws IOException {
    assertThat(FieldTable.read())
        .containsExactlyInAnyOrderEntriesOf(
            Map.of(
                "A bucket",
                rowOf(ApiFields.BUCKET),
                "A stream",
                rowOf(ApiFields.STREAM),
                "A consumer",
                rowOf(ApiFields.CONSUMER),
                "Creating a consumer",
                rowOf(ApiFields.CREATE_CONSUMER),
                "A pull",
                rowOf(ApiFields.PULL),
                "Purging",
                rowOf(ApiFields.PURGE),
                "Getting a message",
                rowOf(ApiFields.GET),
                "Information about a stream",
                rowOf(ApiFields.INFO),
                "Listing streams",
                rowOf(ApiFields.LIST),
                "Listing consumers",
                rowOf(ApiFields.CONSUMER_LIST)));
  }

  private static FieldTable rowOf(ApiFields fields) {
    return new FieldTable(fields.honoured(), fields.advisory(), fields.refused());
  }
}
