import java.io.*;
import java.util.*;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/**
 * Counts the values of the topic "words" into "counts", with one record for each change. The arguments are the broker's address and a
 * folder for the state. After it has counted the word "pause", it keeps its transaction open until it reads a line. It stops at the end of its input.
 */
public class WordCount {
  public static void main(String[] args) throws Exception {
    CountDownLatch resumed = new CountDownLatch(1);
    StreamsBuilder builder = new StreamsBuilder();
    KStream<String, String> counts = builder.<String, String>stream("words")
        .groupBy((key, word) -> word)
        .count(Materialized.as("totals"))
        .toStream()
        .mapValues(count -> count.toString());
    counts.to("counts");
    counts.foreach((word, count) -> {
      try {
        if (word.equals("pause")) resumed.await();
      } catch (InterruptedException error) {
        throw new IllegalStateException(error);
      }
    });

    Properties config = new Properties();
    config.putAll(Map.of(
        "application.id", "word-count", "bootstrap.servers", args[0], "state.dir", args[1],
        "processing.guarantee", "exactly_once_v2", "statestore.cache.max.bytes", 0,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
    try (KafkaStreams streams = new KafkaStreams(builder.build(), config)) {
      streams.setUncaughtExceptionHandler(error -> {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
        return null;
      });
      streams.start();
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
      while (input.readLine() != null) resumed.countDown();
    }
  }
}
