package polymq.testing;

import java.util.List;
import java.util.Map;

/** What happened to messages. {@code events} and {@code waiting} are empty unless exactly one was found. */
public record Trace(
    List<Map<String, Object>> events,
    List<Map<String, Object>> waiting,
    List<Map<String, Object>> messages,
    List<String> warnings) {

  static Trace from(Map<String, Object> answer) {
    return new Trace(
        Json.cast(answer.get("events")),
        Json.cast(answer.getOrDefault("waiting", List.of())),
        Json.cast(answer.getOrDefault("messages", List.of())),
        Json.cast(answer.getOrDefault("warnings", List.of())));
  }
}
