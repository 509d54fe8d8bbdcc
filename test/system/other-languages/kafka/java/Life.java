import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/** The steps of clients.test.ts, with the Java client. The argument is the broker's address. */
public class Life {
  static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
  static final int RECORDS_PER_CODEC = 20;
  static final int JOB_DELIVERIES = 4;
  static String address;

  static Map<String, Object> config(Map<String, Object> own) {
    Map<String, Object> all = new HashMap<>(own);
    all.putAll(Map.of(
        "bootstrap.servers", address, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-256",
        "sasl.jaas.config",
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"alice\" password=\"secret\";"));
    return all;
  }

  static KafkaProducer<String, String> producer(Map<String, Object> own) {
    return new KafkaProducer<>(config(own), new StringSerializer(), new StringSerializer());
  }

  static void produce(int partition, String codec) {
    try (var producer = producer(Map.of("compression.type", codec, "enable.idempotence", true))) {
      for (int i = 0; i < RECORDS_PER_CODEC; i++) {
        var record = new ProducerRecord<>("codecs", partition, "key-" + i, codec.repeat(100));
        record.headers().add("codec", codec.getBytes());
        producer.send(record);
      }
    }
  }

  static KafkaConsumer<String, String> consume(String group, String protocol, String topic, int count) {
    var consumer = new KafkaConsumer<>(
        config(Map.of(
            "group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest", "enable.auto.commit", false,
            "isolation.level", "read_committed", "fetch.max.wait.ms", 50)),
        new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (count > 0) {
      for (var record : consumer.poll(Duration.ofMillis(100))) {
        StringBuilder line = new StringBuilder(
            group + " " + record.partition() + " " + record.offset() + " " + record.key() + " " + record.value());
        for (var header : record.headers()) line.append(" " + header.key() + "=" + new String(header.value()));
        System.out.println(line);
        count--;
      }
    }
    return consumer;
  }

  static void begin(KafkaProducer<String, String> producer, String value) throws Exception {
    producer.beginTransaction();
    producer.send(new ProducerRecord<>("results", "key", value)).get();
  }

  static void transact() throws Exception {
    Map<String, Object> config = Map.of("transactional.id", "life");
    try (var first = producer(config); var second = producer(config)) {
      first.initTransactions();
      begin(first, "aborted");
      first.abortTransaction();
      begin(first, "fenced");
      second.initTransactions();
      try {
        first.commitTransaction();
      } catch (ProducerFencedException | InvalidProducerEpochException error) {
        System.out.println("fenced");
      }
      try (var consumer = consume("copier", "classic", "codecs", CODECS.size() * RECORDS_PER_CODEC)) {
        begin(second, "committed");
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (var partition : consumer.assignment()) offsets.put(partition, new OffsetAndMetadata(consumer.position(partition)));
        second.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        second.commitTransaction();
      }
    }
  }

  static void work() {
    var config = config(Map.of("group.id", "workers", "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 50));
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("jobs"));
      boolean hasRenewed = false;
      for (int left = JOB_DELIVERIES; left > 0; ) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          // A later poll returns a renewed record again.
          if (!hasRenewed) {
            consumer.acknowledge(record, AcknowledgeType.RENEW);
            hasRenewed = true;
            continue;
          }
          int count = record.deliveryCount().get();
          System.out.println("workers " + record.value() + " " + count);
          consumer.acknowledge(record, AcknowledgeType.valueOf(count > 1 ? "ACCEPT" : record.value().toUpperCase(Locale.ROOT)));
          left--;
        }
        for (var error : consumer.commitSync().values()) if (error.isPresent()) throw error.get();
      }
    }
  }

  public static void main(String[] args) throws Exception {
    address = args[0];
    for (String codec : CODECS) produce(CODECS.indexOf(codec), codec);
    for (String protocol : List.of("classic", "consumer")) {
      try (var consumer = consume(protocol, protocol, "codecs", CODECS.size() * RECORDS_PER_CODEC)) {
        consumer.commitSync();
      }
    }
    transact();
    consume("reader", "consumer", "results", 1).close();
    work();
  }
}
