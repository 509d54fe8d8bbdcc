package polymq.testing;

import static java.util.stream.Collectors.joining;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Writes requests and reads the broker's answers. A JSON library could conflict with the application's own. */
final class Json {
  /** JSON text that is written as it is. The broker checks it. */
  record Text(String json) {}

  private final String text;
  private int at;

  private Json(String text) {
    this.text = text;
  }

  static String write(Object value) {
    return switch (value) {
      case null -> "null";
      case Boolean _, Number _ -> value.toString();
      case CharSequence _, Enum<?> _, UUID _ ->
          value.toString().chars().mapToObj(Json::escape).collect(joining("", "\"", "\""));
      case Text(String json) -> json;
      case Collection<?> items -> items.stream().map(Json::write).collect(joining(",", "[", "]"));
      case Map<?, ?> fields -> fields.entrySet().stream()
          .map(field -> write(field.getKey().toString()) + ":" + write(field.getValue()))
          .collect(joining(",", "{", "}"));
      default -> throw new IllegalArgumentException("A condition cannot hold a " + value.getClass().getTypeName()
          + ". Use maps, lists, strings, numbers and booleans, or pass JSON text to json().");
    };
  }

  private static String escape(int unit) {
    boolean isPlain = unit >= ' ' && unit <= '~' && unit != '"' && unit != '\\';
    return isPlain ? Character.toString(unit) : String.format("\\u%04x", unit);
  }

  /** Reads an object without white space, as the broker writes it. */
  static Map<String, Object> read(String text) {
    try {
      return new Json(text).object();
    } catch (IndexOutOfBoundsException | IllegalArgumentException error) {
      throw new PolymqException("Expected JSON from Polymq, but got: " + text, error);
    }
  }

  /** For a field whose type the test API defines. */
  @SuppressWarnings("unchecked")
  static <T> T cast(Object value) {
    return (T) value;
  }

  /** A copy of the fields with one more. Its value may be null, which the broker then judges. */
  static Map<String, Object> with(Map<String, Object> fields, String name, Object value) {
    if (fields.containsKey(name) && !name.equals("timeoutMs")) {
      throw new IllegalStateException(name + " has been given already. Put all its parts into one call.");
    }
    var copy = new LinkedHashMap<>(fields);
    copy.put(name, value);
    return copy;
  }

  private Object value() {
    return switch (text.charAt(at)) {
      case '{' -> object();
      case '[' -> array();
      case '"' -> string();
      default -> scalar();
    };
  }

  private Map<String, Object> object() {
    var fields = new LinkedHashMap<String, Object>();
    expect('{');
    while (!skip('}')) {
      String name = string();
      expect(':');
      fields.put(name, value());
      skip(',');
    }
    return fields;
  }

  private List<Object> array() {
    var items = new ArrayList<>();
    expect('[');
    while (!skip(']')) {
      items.add(value());
      skip(',');
    }
    return items;
  }

  private String string() {
    var result = new StringBuilder();
    expect('"');
    while (!skip('"')) {
      if (!skip('\\')) {
        result.append(text.charAt(at++));
      } else if (skip('u')) {
        result.append((char) Integer.parseInt(text, at, at + 4, 16));
        at += 4;
      } else {
        result.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++))));
      }
    }
    return result.toString();
  }

  private Object scalar() {
    int start = at;
    while (",]}".indexOf(text.charAt(at)) < 0) {
      at++;
    }
    String word = text.substring(start, at);
    return switch (word) {
      case "null" -> null;
      case "true", "false" -> Boolean.valueOf(word);
      default -> number(word);
    };
  }

  /** The smallest type that holds it, so that it equals a literal in an assertion. */
  private static Number number(String word) {
    if (!word.matches("-?\\d+")) {
      return Double.valueOf(word);
    }
    var whole = new BigInteger(word);
    if (whole.bitLength() < Integer.SIZE) {
      return whole.intValue();
    }
    return whole.bitLength() < Long.SIZE ? Long.valueOf(whole.longValue()) : whole;
  }

  private boolean skip(char wanted) {
    boolean isNext = text.charAt(at) == wanted;
    if (isNext) {
      at++;
    }
    return isNext;
  }

  private void expect(char wanted) {
    if (!skip(wanted)) {
      throw new IllegalArgumentException("Expected " + wanted + " at " + at);
    }
  }
}
