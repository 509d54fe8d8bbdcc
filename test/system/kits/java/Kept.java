import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import polymq.testing.PolymqTest;

@PolymqTest(configFile = "own-host.yaml", protocols = "sqs", standardPorts = true)
class Kept {
  @Test
  void fails() {
    Assertions.fail("on purpose");
  }
}
