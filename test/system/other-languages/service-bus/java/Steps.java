import com.azure.core.amqp.AmqpRetryOptions;
import com.azure.core.amqp.AmqpTransportType;
import com.azure.core.util.UrlBuilder;
import com.azure.messaging.servicebus.*;
import com.azure.messaging.servicebus.administration.*;
import com.azure.messaging.servicebus.administration.models.*;
import com.azure.messaging.servicebus.models.*;
import java.io.*;
import java.net.*;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Consumer;

/** Takes the steps of sdks.test.ts with Microsoft's SDK for Java, and prints what each one sees. */
public class Steps {
  static final String PORT = System.getenv("PORT");
  static final String EMULATOR = ";UseDevelopmentEmulator=true";
  static final Duration WAIT = Duration.ofSeconds(60);
  static final List<String> seen = new ArrayList<>();
  static ServiceBusClientBuilder client;
  static ServiceBusAdministrationClient admin;

  interface Step {
    void run(String name) throws Exception;
  }

  public static void main(String[] args) throws Exception {
    trust(System.getenv("CA_FILE"));
    client = plain(PORT, "root", "secret");
    admin = new ServiceBusAdministrationClientBuilder()
        .connectionString(connectionString(PORT, "root", "secret"))
        .addPolicy((context, next) -> {
          var request = context.getHttpRequest();
          request.setUrl(UrlBuilder.parse(request.getUrl()).setScheme("http").setPort(PORT).toString());
          return next.process();
        })
        .buildClient();
    step("batch", Steps::batch);
    step("settle", Steps::settle);
    step("sessions", Steps::sessions);
    step("rules", Steps::rules);
    step("ruleManager", Steps::ruleManager);
    step("administration", Steps::administration);
    step("transports", Steps::transports);
    step("refusals", Steps::refusals);
    step("processors", Steps::processors);
    step("transactions", Steps::transactions);
    step("sessionTransactions", Steps::sessionTransactions);
    step("acrossEntities", Steps::acrossEntities);
    step("time", Steps::time);
    System.exit(0);
  }

  static void trust(String file) throws Exception {
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(file)));
    try (var output = new FileOutputStream(file + ".jks")) {
      store.store(output, new char[0]);
    }
    System.setProperty("javax.net.ssl.trustStore", file + ".jks");
  }

  static void step(String name, Step step) {
    seen.clear();
    try {
      step.run(name);
    } catch (Exception error) {
      see(error, error.getCause());
    }
    System.out.println(name + ": " + String.join(" ", seen).replace('\n', ' '));
  }

  static void see(Object... values) {
    for (var value : values) seen.add(value instanceof ServiceBusReceivedMessage message ? message.getBody().toString() : "" + value);
  }

  static String connectionString(String port, String name, String key) {
    return "Endpoint=sb://localhost:%s;SharedAccessKeyName=%s;SharedAccessKey=%s".formatted(port, name, key);
  }

  static ServiceBusClientBuilder connect(String text) {
    return new ServiceBusClientBuilder().connectionString(text).retryOptions(new AmqpRetryOptions().setMaxRetries(0));
  }

  static ServiceBusClientBuilder plain(String port, String name, String key) {
    return connect(connectionString(port, name, key) + EMULATOR);
  }

  static ServiceBusClientBuilder secure(String port) {
    return connect(connectionString(port, "root", "secret")).customEndpointAddress("https://localhost:" + port);
  }

  static void advanceClock(int seconds) throws IOException {
    var request = (HttpURLConnection) new URL(System.getenv("CLOCK_URL")).openConnection();
    request.setRequestProperty("content-type", "application/json");
    request.setDoOutput(true);
    request.getOutputStream().write("{\"advanceMs\": %d}".formatted(seconds * 1000).getBytes());
    request.getInputStream().close();
  }

  static ServiceBusSenderClient sender(ServiceBusClientBuilder through, String queue) {
    return through.sender().queueName(queue).buildClient();
  }

  static ServiceBusReceiverClient receiver(ServiceBusClientBuilder through, String queue) {
    return through.receiver().queueName(queue).maxAutoLockRenewDuration(Duration.ZERO).buildClient();
  }

  static ServiceBusSessionReceiverClient sessionsOf(String queue) {
    return client.sessionReceiver().queueName(queue).buildClient();
  }

  static void send(ServiceBusClientBuilder through, String queue, String... bodies) {
    sender(through, queue).sendMessages(Arrays.stream(bodies).map(body -> new ServiceBusMessage(body).setSessionId("one")).toList());
  }

  static ServiceBusMessage counted(String body, int count) {
    var message = new ServiceBusMessage(body);
    message.getApplicationProperties().put("count", count);
    return message;
  }

  static ServiceBusReceivedMessage take(ServiceBusReceiverClient receiver) {
    return receiver.receiveMessages(1, WAIT).stream().toList().get(0);
  }

  static long count(String queue) {
    return admin.getQueueRuntimeProperties(queue).getTotalMessageCount();
  }

  static void createWithSessions(String queue) {
    admin.createQueue(queue, new CreateQueueOptions().setSessionRequired(true));
  }

  static Object refusal(Runnable action) {
    try {
      action.run();
      return "accepted";
    } catch (ServiceBusException error) {
      return error.getReason();
    } catch (com.azure.core.amqp.exception.AmqpException error) {
      return error.getErrorCondition();
    } catch (RuntimeException error) {
      return error.getClass().getSimpleName();
    }
  }

  static void batch(String queue) {
    admin.createQueue(queue);
    var sender = sender(client, queue);
    var receiver = receiver(client, queue);
    sender.sendMessage(counted("a", 7).setSubject("first"));
    var messages = sender.createMessageBatch();
    for (var body : List.of("b", "c")) messages.tryAddMessage(new ServiceBusMessage(body));
    sender.sendMessages(messages);
    var first = receiver.peekMessage();
    see(first.getSubject(), first.getApplicationProperties().get("count"));
    for (var message : receiver.receiveMessages(3, WAIT)) {
      receiver.complete(message);
      see(message.getBody().toString() + message.getSequenceNumber());
    }
    see(receiver.peekMessages(10, 1).stream().count());
  }

  static void settle(String queue) {
    admin.createQueue(queue);
    send(client, queue, "a");
    var receiver = receiver(client, queue);
    receiver.abandon(take(receiver), new AbandonOptions().setPropertiesToModify(Map.of("tried", true)));
    var message = take(receiver);
    see(message.getDeliveryCount());
    receiver.renewMessageLock(message);
    receiver.defer(message);
    see(receiver.peekMessage().getState().name().toLowerCase());
    message = receiver.receiveDeferredMessage(message.getSequenceNumber());
    receiver.deadLetter(message, new DeadLetterOptions().setDeadLetterReason("why").setDeadLetterErrorDescription("how"));
    message = take(client.receiver().queueName(queue).subQueue(SubQueue.DEAD_LETTER_QUEUE)
        .receiveMode(ServiceBusReceiveMode.RECEIVE_AND_DELETE).buildClient());
    see(message, message.getDeadLetterReason(), message.getDeadLetterErrorDescription());
  }

  static void sessions(String queue) {
    createWithSessions(queue);
    send(client, queue, "a", "b");
    try (var receiver = sessionsOf(queue).acceptNextSession()) {
      see(receiver.getSessionId());
      receiver.renewSessionLock();
      receiver.setSessionState("state".getBytes());
      receiver.complete(take(receiver));
    }
    // Closing does not wait for the broker, so this waits for the session to become free.
    var receiver = sessionsOf(queue).acceptNextSession();
    see(new String(receiver.getSessionState()), take(receiver));
  }

  static CreateRuleOptions over() {
    return new CreateRuleOptions(new SqlRuleFilter("count > 5")).setAction(new SqlRuleAction("SET size = 'L'"));
  }

  static void seeRulesAtWork(String topic, Iterable<RuleProperties> rules) {
    for (var rule : rules) see(rule.getName() + ":" + ((SqlRuleFilter) rule.getFilter()).getSqlExpression());
    client.sender().topicName(topic).buildClient().sendMessages(List.of(counted("1", 1), counted("9", 9)));
    var message = take(client.receiver().topicName(topic).subscriptionName("large").buildClient());
    see(message, message.getApplicationProperties().get("size"));
  }

  static void rules(String topic) {
    admin.createTopic(topic);
    admin.createSubscription(topic, "large");
    admin.deleteRule(topic, "large", "$Default");
    admin.createRule(topic, "over", "large", over());
    seeRulesAtWork(topic, admin.listRules(topic, "large"));
  }

  static void ruleManager(String topic) {
    admin.createTopic(topic);
    admin.createSubscription(topic, "large");
    var manager = client.ruleManager().topicName(topic).subscriptionName("large").buildClient();
    manager.deleteRule("$Default");
    manager.createRule("over", over());
    seeRulesAtWork(topic, manager.listRules());
  }

  static void administration(String queue) {
    admin.updateQueue(admin.createQueue(queue).setMaxDeliveryCount(4));
    send(client, queue, "a", "b");
    see(admin.getQueue(queue).getMaxDeliveryCount(), admin.getQueueRuntimeProperties(queue).getActiveMessageCount());
    see(admin.listQueues().stream().filter(listed -> listed.getName().equals(queue)).count());
    see(refusal(() -> admin.createQueue(queue)));
    admin.deleteQueue(queue);
    see(admin.getQueueExists(queue));
  }

  static void roundTrip(String name, ServiceBusClientBuilder other) {
    admin.createQueue(name);
    send(other, name, name);
    var receiver = receiver(other, name);
    var message = take(receiver);
    receiver.complete(message);
    see(message);
  }

  static void transports(String unused) {
    roundTrip("tls", secure(PORT));
    roundTrip("shared-tls", secure(System.getenv("AMQP_TLS_PORT")));
    roundTrip("shared-plain", plain(System.getenv("AMQP_PORT"), "root", "secret"));
    roundTrip("websocket", secure(PORT).transportType(AmqpTransportType.AMQP_WEB_SOCKETS));
  }

  static void refusals(String queue) {
    createWithSessions(queue);
    admin.createQueue("disabled", new CreateQueueOptions().setStatus(EntityStatus.DISABLED));
    see(refusal(() -> send(client, "missing", "a")), refusal(() -> send(client, "disabled", "a")));
    see(refusal(() -> send(client, queue, "a".repeat(300_000))));
    see(refusal(() -> send(plain(PORT, "root", "wrong"), queue, "a")));
    see(refusal(() -> send(plain(PORT, "listener", "secret"), queue, "a")));
    sessionsOf(queue).acceptSession("one");
    see(refusal(() -> plain(PORT, "root", "secret").sessionReceiver().queueName(queue).buildClient().acceptSession("one")));
  }

  /** The handler fails at the first delivery, so the processor abandons the message and gets it again. */
  static void processors(String queue) throws InterruptedException {
    var handled = new LinkedBlockingQueue<String>();
    Consumer<ServiceBusReceivedMessageContext> handle = context -> {
      var message = context.getMessage();
      handled.add(message.getBody().toString() + message.getDeliveryCount());
      if (message.getSequenceNumber() == 1 && message.getDeliveryCount() == 0) throw new IllegalStateException();
    };
    admin.createQueue(queue);
    createWithSessions(queue + "-sessions");
    for (var processor : List.of(
        client.processor().queueName(queue).processMessage(handle).processError(error -> {}).buildProcessorClient(),
        client.sessionProcessor().queueName(queue + "-sessions").processMessage(handle).processError(error -> {})
            .buildProcessorClient())) {
      processor.start();
      send(client, processor.getQueueName(), "a", "b");
      var deliveries = new TreeSet<String>();
      for (int i = 0; i < 3; i++) deliveries.add("" + handled.poll(WAIT.toSeconds(), TimeUnit.SECONDS));
      see(deliveries.toArray());
    }
  }

  /** Completes a message and sends two others, first in a transaction that is rolled back and then in one that is committed. */
  static void replaceTwice(ServiceBusReceiverClient receiver, ServiceBusSenderClient sender, Runnable look) {
    var message = take(receiver);
    for (var commits : List.of(false, true)) {
      var transaction = sender.createTransaction();
      receiver.complete(message, new CompleteOptions().setTransactionContext(transaction));
      for (var body : List.of("b", "c")) sender.sendMessage(new ServiceBusMessage(body).setSessionId("one"), transaction);
      if (commits) sender.commitTransaction(transaction);
      else sender.rollbackTransaction(transaction);
      look.run();
      // This SDK settles a message only once, so the second round takes the next one.
      if (!commits) message = take(receiver);
    }
  }

  static void transactions(String queue) {
    admin.createQueue(queue);
    send(client, queue, "x", "y");
    var sender = sender(client, queue);
    replaceTwice(receiver(client, queue), sender, () -> see(count(queue)));
    var transaction = sender.createTransaction();
    var number = sender.scheduleMessage(new ServiceBusMessage("later"), OffsetDateTime.now().plusDays(1), transaction);
    sender.commitTransaction(transaction);
    see(count(queue));
    sender.cancelScheduledMessage(number);
    see(count(queue));
  }

  static void sessionTransactions(String queue) {
    createWithSessions(queue);
    send(client, queue, "x", "y");
    replaceTwice(sessionsOf(queue).acceptSession("one"), sender(client, queue), () -> see(count(queue)));
  }

  static void acrossEntities(String queue) {
    admin.createQueue(queue);
    admin.createQueue("target");
    send(client, queue, "x", "y");
    var spanning = plain(PORT, "root", "secret").enableCrossEntityTransactions();
    replaceTwice(receiver(spanning, queue), sender(spanning, "target"), () -> see(count(queue) + "+" + count("target")));
  }

  static void time(String queue) throws IOException {
    admin.createQueue(queue);
    var sender = sender(client, queue);
    var receiver = receiver(client, queue);
    var messages = List.of(new ServiceBusMessage("a"), new ServiceBusMessage("b"));
    sender.cancelScheduledMessage(sender.scheduleMessages(messages, OffsetDateTime.now().plusMinutes(30)).iterator().next());
    see(receiver.peekMessage().getState().name().toLowerCase());
    advanceClock(1800);
    var message = take(receiver);
    advanceClock(61);
    see(message, refusal(() -> receiver.complete(message)));
  }
}
