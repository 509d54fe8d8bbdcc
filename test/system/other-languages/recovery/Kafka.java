import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Kafka's own client. README.md describes what each client does. */
public class Kafka {
  public static void main(String[] names) throws Exception {
    for (String name : names) {
      Sender sender = start(name);
      new Thread(() -> {
        while (true) {
          try {
            Thread.sleep(1000);
            sender.send(String.valueOf(System.currentTimeMillis()));
          } catch (Exception error) {
            System.out.println(name + ": " + error);
          }
        }
      }).start();
    }
  }

  interface Sender {
    void send(String body) throws Exception;
  }

  static String secretOf(String name) {
    return System.getenv("SECRET_" + name.split("-")[1]);
  }

  static void received(String name, String body) {
    System.out.println("received " + name + " " + body);
  }

  static Sender start(String name) throws Exception {
    Map<String, Object> settings = new HashMap<>(Map.of(
        "bootstrap.servers", "127.0.0.1:" + System.getenv("PORT_kafka"),
        "security.protocol", "SASL_PLAINTEXT",
        "sasl.mechanism", "PLAIN",
        "sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"app\" password=\"" + secretOf(name) + "\";"));
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.send(new ProducerRecord<>(name, "0")).get();
    settings.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest"));
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    new Thread(() -> {
      while (true) for (var record : consumer.poll(Duration.ofSeconds(1))) received(name, record.value());
    }).start();
    return body -> producer.send(new ProducerRecord<>(name, body));
  }
}
