import static java.time.Duration.ZERO;
import static org.junit.jupiter.api.Assertions.*;
import static polymq.testing.Query.anyChannel;
import static polymq.testing.Query.channel;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ConnectionFactory;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import polymq.testing.*;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;

@PolymqTest(configFile = "polymq.yaml")
class Scenarios {
  static SqsClient sqs;
  static String orders;

  @BeforeAll
  static void connect(TestBroker mq) {
    sqs = SqsClient.builder()
        .httpClientBuilder(
            UrlConnectionHttpClient.builder().proxyConfiguration(proxy -> proxy.useEnvironmentVariablesValues(false)))
        .endpointOverride(URI.create(mq.env("AWS_ENDPOINT_URL")))
        .region(Region.of(mq.env("AWS_REGION")))
        .credentialsProvider(() -> AwsBasicCredentials.create("test", "test"))
        .build();
    orders = sqs.getQueueUrl(request -> request.queueName("orders")).queueUrl();
  }

  static String send(String body) {
    return sqs.sendMessage(request -> request.queueUrl(orders).messageBody(body)).messageId();
  }

  static List<Message> receive() {
    return sqs.receiveMessage(request -> request.queueUrl(orders)).messages();
  }

  @Test
  void kafka(TestBroker mq) {
    Map<String, Object> settings = Map.of("bootstrap.servers", mq.env("KAFKA_BROKERS"));
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "{\"id\": 7, \"total\": 12}"));
    }
    assertEquals(12, mq.waitForMessage(channel("kafka.orders").body(Map.of("id", 7))).json().get("total"));
  }

  @Test
  void sqs(TestBroker mq) {
    String id = send("hello");
    sqs.deleteMessage(request -> request.queueUrl(orders).receiptHandle(receive().get(0).receiptHandle()));
    assertEquals("hello", mq.waitForMessage(channel(orders).event("acked").messageId(id)).body());
    mq.waitUntilIdle(channel("sqs.orders").timeout(Duration.ofMinutes(1)));
    mq.expectNoMessage(channel("sqs.orders").count(2).timeout(ZERO));
  }

  @Test
  void amqp(TestBroker mq) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(mq.env("AMQP_URL"));
    try (var connection = factory.newConnection()) {
      var properties = new AMQP.BasicProperties.Builder().headers(Map.of("source", "web")).build();
      connection.createChannel().basicPublish("", "jobs", properties, "job".getBytes());
    }
    var message = mq.waitForMessage(anyChannel().attributes(Map.of("source", "web")));
    assertEquals("amqp.default.jobs", message.channel());
    assertEquals("web", message.attributes().get("source"));
  }

  @Test
  void values(TestBroker mq) {
    send("{\"id\": 9007199254740993, \"note\": \"é\\\"\\n\\u0001😀\", \"more\": [null, true, -1.5, {}]}");
    var more = Arrays.asList(null, true, -1.5, Map.of());
    var body = Map.of("id", 9007199254740993L, "note", "é\"\n\1😀", "more", more);
    assertEquals(body, mq.waitForMessage(anyChannel().body(body)).json());
    mq.expectNoMessage(anyChannel().json("{\"id\": 9007199254740992}").timeout(ZERO));
    assertThrows(PolymqException.class, () -> mq.waitForMessage(anyChannel().messageId(null)));
    assertThrows(IllegalArgumentException.class, () -> mq.expectNoMessage(anyChannel().body(new byte[1])));
  }

  @Test
  void clock(TestBroker mq) {
    var before = mq.now();
    sqs.sendMessage(request -> request.queueUrl(orders).messageBody("later").delaySeconds(900));
    assertEquals(0, receive().size());
    mq.advance(Duration.ofMinutes(15));
    assertEquals(1, receive().size());
    assertTrue(Duration.between(before, mq.now()).toMinutes() >= 15);
    mq.reset();
    assertEquals(false, staysAheadAfterReset(mq));
  }

  @Test
  void faults(TestBroker mq) {
    var fault = mq.addFault(Fault.of("sqs.orders", "delay").delay(Duration.ofMinutes(15)).count(2));
    mq.addFault(Fault.of("sqs.orders", "error").operation("ack").probability(0.5).seed(7));
    send("held");
    assertEquals(0, receive().size());
    assertEquals(1, mq.faults().get(0).applied());
    mq.removeFault(fault.id());
    assertEquals(7L, mq.faults().get(0).seed());
    mq.clearFaults();
    assertEquals(List.of(), mq.faults());
  }

  @Test
  void consumer(TestBroker mq) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(mq.env("AMQP_URL"));
    try (var connection = factory.newConnection()) {
      connection.createChannel().basicConsume("jobs", (tag, delivery) -> {}, tag -> {});
      mq.waitForConsumer(channel("amqp.default.jobs").count(1));
      mq.waitForConsumer(channel("amqp.default.jobs").group("billing").timeout(Duration.ofMillis(50)));
    }
  }

  @Test
  void outage(TestBroker mq) {
    send("before");
    mq.startOutage("refuse");
    assertThrows(RuntimeException.class, () -> send("during"));
    mq.endOutage();
    assertEquals("before", receive().get(0).body());
  }

  @Test
  void errors(TestBroker mq) {
    mq.addFault(Fault.of("sqs.orders", "error").error("RequestThrottled").partial());
    var sent = sqs.sendMessageBatch(request -> request.queueUrl(orders).entries(one -> one.id("a").messageBody("a")));
    assertEquals("RequestThrottled", sent.failed().get(0).code());
  }

  @Nested
  @PolymqTest(strictPoints = {"-clock-after-reset"})
  class ChosenPoints {
    @Test
    void points(TestBroker mq) {
      assertTrue(staysAheadAfterReset(mq));
    }
  }

  static boolean staysAheadAfterReset(TestBroker mq) {
    var before = mq.now();
    mq.advance(Duration.ofDays(1));
    mq.reset();
    return Duration.between(before, mq.now()).toDays() >= 1;
  }

  @Test
  void reset(TestBroker mq) {
    String extra = sqs.createQueue(request -> request.queueName("extra")).queueUrl();
    sqs.sendMessage(request -> request.queueUrl(extra).messageBody("old"));
    mq.resetKeepingResources();
    mq.expectNoMessage(channel("sqs.extra").timeout(ZERO));
    mq.reset();
    assertEquals(List.of(orders), sqs.listQueues().queueUrls());
  }

  @Test
  void trace(TestBroker mq) {
    String id = send("{\"id\": \"A-101\"}");
    assertThrows(IllegalStateException.class, () -> anyChannel().text("other").text("A-101"));
    assertEquals("sqs.orders", mq.trace("A-101").waiting().get(0).get("resource"));
    assertEquals(id, mq.trace(Search.anyChannel().fields(Map.of("id", "A-101"))).events().get(0).get("messageId"));
  }

  @Test
  void options() throws Exception {
    send("elsewhere");
    var own = TestBroker.builder()
        .config(Files.readString(Path.of("guarded.json")))
        .imports("template.yaml")
        .protocols("sqs")
        .strict(false)
        .token("admin~only-for-this-test")
        .start();
    try (own) {
      assertThrows(IllegalArgumentException.class, () -> own.env("KAFKA_BROKERS"));
      own.expectNoMessage(anyChannel().timeout(ZERO));
      var misspelt = Search.channel("sqs.importde").problems();
      assertTrue(assertThrows(PolymqException.class, () -> own.trace(misspelt)).getMessage().contains("sqs.imported"));
      assertTrue(staysAheadAfterReset(own));
    }
    assertTrue(assertThrows(PolymqException.class, own::reset).getMessage().contains("stopped"));
  }

  @Nested
  class Failing {
    @Test
    void strict(TestBroker mq) {
      mq.expectNoMessage(channel("sqs.ordres"));
    }

    @Test
    void timeout(TestBroker mq) {
      send("other");
      mq.waitForMessage(channel("sqs.orders").text("wanted").timeout(Duration.ofMillis(50)));
    }

    @Test
    void unexpected(TestBroker mq) {
      send("surprise");
      mq.expectNoMessage(channel("sqs.orders"));
    }

    @Test
    void assertion() {
      send("evidence");
      fail("on purpose");
    }
  }

  @Nested
  @PolymqTest(config = "conectors: {}")
  class WithItsOwnBroker {
    @Test
    void misconfigured() {}
  }
}
