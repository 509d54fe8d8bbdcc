import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/** Commits, aborts and fences with Kafka's Java producer, and prints what a consumer and the admin client see. */
public class Transactions {
  public static void main(String[] args) throws Exception {
    Map<String, Object> producing = Map.of("bootstrap.servers", args[0], "transactional.id", "java");
    Map<String, Object> consuming = Map.of("bootstrap.servers", args[0], "group.id", "java", "auto.offset.reset", "earliest",
        "isolation.level", "read_committed", "enable.auto.commit", "false");
    var text = new StringSerializer();
    var partition = new TopicPartition("ledger", 0);
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[0]));
        var first = new KafkaProducer<>(producing, text, text);
        var second = new KafkaProducer<>(producing, text, text);
        var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
      admin.createTopics(List.of(new NewTopic("ledger", 1, (short) 1))).all().get();
      first.initTransactions();
      send(first, "committed");
      first.commitTransaction();
      send(first, "aborted");
      first.abortTransaction();
      send(first, "fenced");
      var open = admin.describeTransactions(List.of("java")).description("java").get();
      System.out.println("described " + open.state() + " " + open.topicPartitions());
      var producers = admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers();
      System.out.println("open from " + producers.get(0).currentTransactionStartOffset().getAsLong());

      second.initTransactions();
      try {
        first.commitTransaction();
      } catch (ProducerFencedException expected) {
        System.out.println("the first producer is fenced");
      }
      send(second, "last");
      second.commitTransaction();

      consumer.subscribe(List.of("ledger"));
      var values = new ArrayList<String>();
      while (!values.contains("last")) consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
      System.out.println("read " + values);
      second.beginTransaction();
      second.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(7)), consumer.groupMetadata());
      second.commitTransaction();
      System.out.println("offset " + consumer.committed(Set.of(partition)).get(partition).offset());
      for (var one : admin.listTransactions().all().get()) System.out.println("listed " + one.transactionalId() + " " + one.state());
    }
  }

  static void send(KafkaProducer<String, String> producer, String value) throws Exception {
    producer.beginTransaction();
    producer.send(new ProducerRecord<>("ledger", value)).get();
  }
}
