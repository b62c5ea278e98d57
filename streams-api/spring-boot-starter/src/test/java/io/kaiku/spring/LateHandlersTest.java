package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

class LateHandlersTest {
  static class Billing {
    @KaikuListener(topic = "orders")
    void bill(String order) {}
  }

  @Test
  void aBeanWithHandlersIsRefusedEachTime() {
    var beans = new DefaultListableBeanFactory();
    beans.addBeanPostProcessor(new LateHandlers());

    assertThat(beans.createBean(Object.class)).isNotNull();
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThatThrownBy(() -> beans.createBean(Billing.class))
          .hasMessageContainingAll("would not run", Billing.class.getName());
    }
  }
}
