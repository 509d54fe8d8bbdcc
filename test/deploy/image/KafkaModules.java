import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image with each of Testcontainers' Kafka modules, and prints a record that has gone through it. */
public class KafkaModules {
  public static void main(String[] args) throws Exception {
    var image = DockerImageName.parse(args[0]);
    try (var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers(), "apache");
    }
    try (var kafka = new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"))) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers(), "confluent");
    }
  }

  static void roundTrip(String servers, String value) throws Exception {
    Map<String, Object> producing = Map.of("bootstrap.servers", servers);
    try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", value)).get();
    }
    Map<String, Object> consuming =
        Map.of("bootstrap.servers", servers, "group.id", "billing", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      for (var record : consumer.poll(Duration.ofMinutes(1))) System.out.println(record.value());
    }
  }
}
