package polymq.testing;

import static java.net.HttpURLConnection.HTTP_CLIENT_TIMEOUT;
import static java.net.HttpURLConnection.HTTP_CONFLICT;
import static java.net.HttpURLConnection.HTTP_MULT_CHOICE;

import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/** A private broker, in memory and on free loopback ports. {@link PolymqTest} starts one for a test class. */
public final class TestBroker implements AutoCloseable {
  /** Longer than the longest wait that the broker accepts. */
  private static final Duration CALL_TIMEOUT = Duration.ofMinutes(11);

  private static final HttpClient HTTP =
      HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).version(HttpClient.Version.HTTP_1_1).build();

  /** The running test holds it, because the clock, faults and reset act on the whole broker. */
  final Lock testLock = new ReentrantLock(true);

  /** Whether the extension has run a test with it. Guarded by {@link #testLock}. */
  boolean hasRunTest;

  private final BrokerProcess process;
  private final String token;
  private volatile boolean stopped;

  TestBroker(BrokerProcess process, String token) {
    this.process = process;
    this.token = token;
  }

  /** Starts a strict broker with all protocols. The caller closes it. */
  public static TestBroker start() {
    return builder().start();
  }

  public static TestBrokerBuilder builder() {
    return new TestBrokerBuilder();
  }

  /** The variables that point clients at the broker, such as KAFKA_BROKERS. */
  public Map<String, String> env() {
    return Map.copyOf(Json.<Map<String, String>>cast(process.ready.get("env")));
  }

  /** One variable. An unknown name is an error, because a client without an address may call the real service. */
  public String env(String name) {
    String value = env().get(name);
    if (value == null) {
      throw new IllegalArgumentException("The broker has no variable " + name + ". It has " + env().keySet());
    }
    return value;
  }

  /** Each listener's address, by names such as api and amqp. */
  public Map<String, String> endpoints() {
    return Map.copyOf(Json.<Map<String, String>>cast(process.ready.get("endpoints")));
  }

  /** Each listener's port, by the same names. */
  public Map<String, Integer> ports() {
    return Map.copyOf(Json.<Map<String, Integer>>cast(process.ready.get("ports")));
  }

  /** Returns the first match since the last reset, or waits for one. It consumes nothing. */
  public Message waitForMessage(Query query) {
    return new Message(call("POST", "wait", query.request));
  }

  /** Fails if a message has matched since the last reset, or matches within the timeout. */
  public void expectNoMessage(Query query) {
    printWarnings(call("POST", "expect-no-message", query.request));
  }

  /** Waits until no message is ready or in flight, and no consumer group lags. */
  public void waitUntilIdle() {
    waitUntilIdle(Query.anyChannel());
  }

  /** Like {@link #waitUntilIdle()}. The query may have only a channel and a timeout. */
  public void waitUntilIdle(Query query) {
    printWarnings(call("POST", "idle", query.request));
  }

  /** Waits until a client is subscribed or polls. A Kafka group must be fetching its partitions. */
  public void waitForConsumer(Query query) {
    call("POST", "consumer", query.request);
  }

  /** Makes the data ports "refuse" or "hang", until {@link #endOutage} or a reset. */
  public void startOutage(String mode) {
    call("POST", "outage", Map.of("mode", mode));
  }

  /** Ends the outage. The ports serve again, on the same addresses. */
  public void endOutage() {
    call("DELETE", "outage", null);
  }

  /** What happened to the message with this id, or else to those that contain this text. */
  public Trace trace(String idOrText) {
    return Trace.from(call("POST", "trace", idOrText));
  }

  public Trace trace(Search search) {
    return Trace.from(call("POST", "trace", search.request));
  }

  /** The trace and the broker's warnings since the last reset, or why they are not available. */
  public String report() {
    try {
      return call("GET", "report", null).get("text") + process.log();
    } catch (PolymqException error) {
      return error.getMessage();
    }
  }

  /** Moves the broker's clock forward, and returns when everything that fell due has happened. */
  public void advance(Duration duration) {
    call("POST", "clock", Map.of("advanceMs", duration.toMillis()));
  }

  /** Reads the broker's clock. */
  public Instant now() {
    return Instant.ofEpochMilli(((Number) call("GET", "clock", null).get("now")).longValue());
  }

  public Fault.Active addFault(Fault fault) {
    var answer = call("POST", "faults", fault.request);
    printWarnings(answer);
    return Fault.Active.from(answer);
  }

  public List<Fault.Active> faults() {
    List<Map<String, Object>> faults = Json.cast(call("GET", "faults", null).get("faults"));
    return faults.stream().map(Fault.Active::from).toList();
  }

  public void removeFault(String id) {
    call("DELETE", "faults/" + URLEncoder.encode(id, StandardCharsets.UTF_8), null);
  }

  public void clearFaults() {
    call("DELETE", "faults", null);
  }

  /** Removes all messages, traces and faults, and returns to the declared resources. */
  public void reset() {
    reset(false);
  }

  /** Like {@link #reset()}, but keeps the queues and topics that clients have created. */
  public void resetKeepingResources() {
    reset(true);
  }

  void reset(boolean keepResources) {
    printWarnings(call("POST", "reset", Map.of("keepResources", keepResources)));
    process.clearLog();
  }

  /**
   * With POLYMQ_KEEP_OPEN_SECONDS, the first call prints the link to the traces, and waits that long.
   * {@link PolymqTest} calls it after a failed test.
   */
  public void keepOpen() {
    process.keepOpen();
  }

  /** Stops the broker. Calling it again does nothing. */
  @Override
  public void close() {
    stopped = true;
    process.stop();
  }

  private static void printWarnings(Map<String, Object> answer) {
    if (answer.get("warnings") instanceof List<?> warnings) {
      warnings.forEach(warning -> System.err.println("Polymq: " + warning));
    }
  }

  private Map<String, Object> call(String method, String route, Object input) {
    // By now, another test's broker may have the port.
    if (stopped) {
      throw new PolymqException("The test broker has been stopped.");
    }
    var request = HttpRequest.newBuilder(URI.create(endpoints().get("api") + "/api/v1/test/" + route))
        .method(method, input == null ? BodyPublishers.noBody() : BodyPublishers.ofString(Json.write(input)))
        .timeout(CALL_TIMEOUT);
    if (!token.isEmpty()) {
      request.header("Authorization", "Bearer " + token);
    }
    var response = send(request.build());
    Map<String, Object> answer = response.body().isEmpty() ? Map.of() : Json.read(response.body());
    if (response.statusCode() == HTTP_CLIENT_TIMEOUT || response.statusCode() == HTTP_CONFLICT) {
      throw new AssertionError(answer.get("message"));
    }
    if (response.statusCode() >= HTTP_MULT_CHOICE) {
      throw new PolymqException((String) answer.get("message"));
    }
    return answer;
  }

  private HttpResponse<String> send(HttpRequest request) {
    try {
      return HTTP.send(request, HttpResponse.BodyHandlers.ofString());
    } catch (IOException error) {
      throw new PolymqException("Polymq does not answer: " + error + "\n" + process.log(), error);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new PolymqException("The thread was interrupted while it waited for Polymq.", error);
    }
  }
}
