package polymq.testing;

import java.util.Map;

/** The conditions of a search of the trace. A channel alone is not enough. Each method returns a new search. */
public final class Search {
  final Map<String, Object> request;

  private Search(Map<String, Object> request) {
    this.request = request;
  }

  /** Messages of a channel such as {@code sqs.orders}, or of a protocol's own address. * matches any text. */
  public static Search channel(String channel) {
    return anyChannel().with("channel", channel);
  }

  /** Messages of all channels. */
  public static Search anyChannel() {
    return new Search(Map.of());
  }

  /** Text in the body, an attribute or a property. */
  public Search text(String text) {
    return with("text", text);
  }

  /** JSON fields by their paths, such as {@code order.id}. */
  public Search fields(Map<String, ?> fields) {
    return with("fields", fields);
  }

  /** Some of the attributes, headers or properties. */
  public Search attributes(Map<String, ?> attributes) {
    return with("attributes", attributes);
  }

  /** Only messages that were refused, dropped or dead-lettered, or are stuck. */
  public Search problems() {
    return with("problems", true);
  }

  private Search with(String name, Object value) {
    return new Search(Json.with(request, name, value));
  }
}
