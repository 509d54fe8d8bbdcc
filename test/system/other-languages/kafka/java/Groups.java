import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/** Runs two consumers of each group protocol, and the group command, against the broker in the first argument. */
public class Groups {
  static String address;

  static class Member extends Thread {
    final KafkaConsumer<String, String> consumer;
    final Queue<String> values;
    volatile int partitions;
    volatile boolean isRunning = true;

    Member(String protocol, Queue<String> values) {
      this.values = values;
      Map<String, Object> config = new HashMap<>(Map.of(
          "bootstrap.servers", address, "group.id", protocol, "group.protocol", protocol, "auto.offset.reset", "earliest",
          "auto.commit.interval.ms", 100, "fetch.max.wait.ms", 50));
      if (protocol.equals("classic")) {
        config.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        config.put("heartbeat.interval.ms", 100);
      }
      consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
      if (protocol.equals("classic")) consumer.subscribe(List.of("topic-classic"));
      else consumer.subscribe(new SubscriptionPattern("topic-con.*"));
      start();
    }

    public void run() {
      while (isRunning) {
        for (var record : consumer.poll(Duration.ofMillis(50))) values.add(record.value());
        partitions = consumer.assignment().size();
      }
      consumer.close();
    }

    void finish() throws Exception {
      isRunning = false;
      join();
    }
  }

  static void until(BooleanSupplier condition) throws Exception {
    while (!condition.getAsBoolean()) Thread.sleep(20);
  }

  static void command(String line) {
    ConsumerGroupCommand.main(("--bootstrap-server " + address + " --timeout 60000 " + line).split(" "));
  }

  public static void main(String[] args) throws Exception {
    address = args[0];
    Map<String, Object> config = Map.of("bootstrap.servers", address);
    try (var admin = Admin.create(config); var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      for (String protocol : List.of("classic", "consumer")) {
        String topic = "topic-" + protocol;
        admin.createTopics(List.of(new NewTopic(topic, 4, (short) 1))).all().get();
        Queue<String> values = new ConcurrentLinkedQueue<>();
        Callable<Void> round = () -> {
          int before = values.size();
          for (int i = 0; i < 4; i++) producer.send(new ProducerRecord<>(topic, i, null, "" + (before + i))).get();
          until(() -> values.size() >= before + 4);
          return null;
        };
        Member first = new Member(protocol, values);
        round.call();
        Member second = new Member(protocol, values);
        until(() -> first.partitions == 2 && second.partitions == 2);
        round.call();
        command("--describe --state --group " + protocol);
        command("--describe --members --verbose --group " + protocol);
        second.finish();
        round.call();
        first.finish();
        System.out.println(protocol + " read " + values.stream().map(Integer::valueOf).sorted().toList());
        command("--describe --group " + protocol);
        command("--reset-offsets --to-offset 1 --execute --topic " + topic + " --group " + protocol);
        System.out.println(protocol + " reset " + admin.listConsumerGroupOffsets(protocol).partitionsToOffsetAndMetadata().get()
            .values().stream().map(OffsetAndMetadata::offset).toList());
      }
      command("--list --state --type");
      command("--delete-offsets --topic topic-classic --group classic");
      command("--delete --group classic --group consumer");
      System.out.println("left " + admin.listGroups().all().get().size());
    }
  }
}
