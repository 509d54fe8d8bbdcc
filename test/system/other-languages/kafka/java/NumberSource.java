import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.*;

/**
 * A source for Kafka Connect that writes the numbers 0 to 29 to the topic "numbers", ten in each transaction. Its first task fails after
 * the number 14, when the file that the setting "release" names exists.
 */
public class NumberSource extends SourceConnector {
  private static final Map<String, String> PARTITION = Map.of("source", "numbers");
  private static final AtomicBoolean HAS_FAILED = new AtomicBoolean();
  private Map<String, String> settings;

  public String version() { return "1"; }
  public ConfigDef config() { return new ConfigDef(); }
  public void start(Map<String, String> settings) { this.settings = settings; }
  public void stop() {}
  public Class<? extends Task> taskClass() { return NumberTask.class; }
  public List<Map<String, String>> taskConfigs(int count) { return List.of(settings); }
  public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> settings) { return ExactlyOnceSupport.SUPPORTED; }
  public ConnectorTransactionBoundaries canDefineTransactionBoundaries(Map<String, String> settings) {
    return ConnectorTransactionBoundaries.SUPPORTED;
  }

  public static class NumberTask extends SourceTask {
    private long next;
    private java.io.File release;

    public String version() { return "1"; }
    public void stop() {}

    public void start(Map<String, String> settings) {
      Map<String, Object> offset = context.offsetStorageReader().offset(PARTITION);
      next = offset == null ? 0 : (Long) offset.get("next");
      release = new java.io.File(settings.get("release"));
    }

    public List<SourceRecord> poll() throws InterruptedException {
      boolean mustFail = next == 15 && !HAS_FAILED.get();
      if (mustFail && release.exists()) {
        HAS_FAILED.set(true);
        throw new IllegalStateException("The planned failure");
      }
      if (mustFail || next == 30) {
        Thread.sleep(50);
        return null;
      }
      String value = String.valueOf(next++);
      SourceRecord record = new SourceRecord(PARTITION, Map.of("next", next), "numbers", Schema.STRING_SCHEMA, value);
      if (next % 10 == 0) context.transactionContext().commitTransaction(record);
      return List.of(record);
    }
  }
}
