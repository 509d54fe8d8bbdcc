package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import polymq.testing.PolymqTest;
import polymq.testing.TestBroker;

@PolymqTest(configFile = "polymq.yaml")
@SpringBootTest
class SharedContextTest {
  @Test
  void placeholders(@Autowired TestBroker mq, @Value("${MQTT_URL}") String url) {
    assertEquals(mq.env("MQTT_URL"), url);
    assertEquals(1, ProcessHandle.current().children().count());
  }

  @Test
  void assertion(@Autowired Shop shop) {
    shop.forward("evidence");
    fail("on purpose");
  }
}
