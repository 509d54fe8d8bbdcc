import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Arguments: the port and the topic. Each record takes 5 ms. */
public class Kafka {
  public static void main(String[] args) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:" + args[0], "group.id", args[1], "auto.offset.reset", "earliest");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(args[1]));
    while (true)
      for (var record : consumer.poll(Duration.ofSeconds(1))) Thread.sleep(record.value().equals("hang") ? Long.MAX_VALUE : 5);
  }
}
