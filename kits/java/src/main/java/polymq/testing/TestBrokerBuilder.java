package polymq.testing;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The options of a broker. They are those of {@link PolymqTest}, which describes them. */
public final class TestBrokerBuilder {
  private String config = "";
  private String configFile = "";
  private List<String> imports = List.of();
  private List<String> protocols = List.of();
  private boolean strict = true;
  private List<String> strictPoints = List.of();
  private boolean standardPorts;
  private String token = "";

  TestBrokerBuilder() {}

  static TestBrokerBuilder from(PolymqTest options) {
    return new TestBrokerBuilder()
        .config(options.config())
        .configFile(options.configFile())
        .imports(options.imports())
        .protocols(options.protocols())
        .strict(options.strict())
        .strictPoints(options.strictPoints())
        .standardPorts(options.standardPorts())
        .token(options.token());
  }

  public TestBrokerBuilder config(String yamlOrJson) {
    config = yamlOrJson;
    return this;
  }

  public TestBrokerBuilder configFile(String path) {
    configFile = path;
    return this;
  }

  public TestBrokerBuilder imports(String... paths) {
    imports = List.of(paths);
    return this;
  }

  public TestBrokerBuilder protocols(String... names) {
    protocols = List.of(names);
    return this;
  }

  public TestBrokerBuilder strict(boolean on) {
    strict = on;
    return this;
  }

  public TestBrokerBuilder strictPoints(String... names) {
    strictPoints = List.of(names);
    return this;
  }

  public TestBrokerBuilder standardPorts(boolean on) {
    standardPorts = on;
    return this;
  }

  public TestBrokerBuilder token(String administratorToken) {
    token = administratorToken;
    return this;
  }

  /** Starts the broker. The caller closes it. */
  public TestBroker start() {
    if (!config.isEmpty() && !configFile.isEmpty()) {
      throw new IllegalArgumentException("Give either config or configFile.");
    }
    try {
      if (config.isEmpty()) {
        return startWith(configFile);
      }
      Path file = Files.createTempFile("polymq-", ".yaml");
      try {
        return startWith(Files.writeString(file, config).toString());
      } finally {
        file.toFile().delete();
      }
    } catch (IOException error) {
      throw new PolymqException("Polymq did not start: " + error.getMessage(), error);
    }
  }

  private TestBroker startWith(String file) throws IOException {
    var flags = new ArrayList<String>();
    imports.forEach(path -> flags.add("--import=" + path));
    if (!file.isEmpty()) {
      flags.add("--config=" + file);
    }
    if (!protocols.isEmpty()) {
      flags.add("--only=" + String.join(",", protocols));
    }
    if (strict) {
      flags.add("--strict");
    }
    if (!strictPoints.isEmpty()) {
      flags.add("--strict-points=" + String.join(",", strictPoints));
    }
    if (standardPorts) {
      flags.add("--standard-ports");
    }
    return new TestBroker(new BrokerProcess(flags), token);
  }
}
