import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.protocol.Errors;

/** Prints Kafka's version, its error codes and the message definitions named in the arguments, as one JSON object. */
public class Definitions {
  public static void main(String[] names) throws Exception {
    var json = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);
    var errors = new LinkedHashMap<String, Short>();
    for (var error : Errors.values()) errors.put(error.name(), error.code());
    var messages = new LinkedHashMap<String, Object>();
    for (var name : names)
      messages.put(name, json.readTree(Errors.class.getResourceAsStream("/common/message/" + name + ".json")));
    var build = new Properties();
    build.load(Errors.class.getResourceAsStream("/kafka/kafka-version.properties"));
    json.writeValue(System.out, Map.of("version", build.get("version"), "errors", errors, "messages", messages));
  }
}
