package polymq.testing;

import static java.util.Map.entry;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Gives an application context a broker that lives as long as it does. Spring finds it in spring.factories. */
final class SpringSupport implements ContextCustomizerFactory {
  private static final String BEAN = "polymqTestBroker";

  /** Each property with its variable. Those that would override a general address are set too. */
  private static final Map<String, String> PROPERTIES = Map.ofEntries(
      entry("spring.kafka.bootstrap-servers", "KAFKA_BROKERS"),
      entry("spring.kafka.consumer.bootstrap-servers", "KAFKA_BROKERS"),
      entry("spring.kafka.producer.bootstrap-servers", "KAFKA_BROKERS"),
      entry("spring.kafka.streams.bootstrap-servers", "KAFKA_BROKERS"),
      entry("spring.cloud.stream.kafka.binder.brokers", "KAFKA_BROKERS"),
      entry("spring.kafka.properties.schema.registry.url", "SCHEMA_REGISTRY_URL"),
      entry("spring.rabbitmq.addresses", "AMQP_URL"),
      entry("spring.amqp.rabbitmq.address", "AMQP_URL"),
      entry("spring.cloud.aws.endpoint", "AWS_ENDPOINT_URL"),
      entry("spring.cloud.aws.sqs.endpoint", "AWS_ENDPOINT_URL"),
      entry("spring.cloud.aws.sns.endpoint", "AWS_ENDPOINT_URL"),
      entry("spring.cloud.aws.region.static", "AWS_REGION"),
      entry("spring.cloud.aws.credentials.access-key", "AWS_ACCESS_KEY_ID"),
      entry("spring.cloud.aws.credentials.secret-key", "AWS_SECRET_ACCESS_KEY"),
      entry("spring.cloud.gcp.pubsub.emulator-host", "PUBSUB_EMULATOR_HOST"),
      entry("spring.cloud.azure.servicebus.connection-string", "SERVICEBUS_CONNECTION_STRING"));

  static TestBroker broker(ExtensionContext context) {
    return SpringExtension.getApplicationContext(context).getBean(BEAN, TestBroker.class);
  }

  static boolean autowires(ParameterContext parameter, ExtensionContext context) {
    return new SpringExtension().supportsParameter(parameter, context);
  }

  @Override
  public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
    PolymqTest options = TestContextAnnotationUtils.findMergedAnnotation(test, PolymqTest.class);
    return options == null ? null : new Customizer(options);
  }

  /** A part of the key of Spring's context cache, so classes with equal options can share a context. */
  private record Customizer(PolymqTest options) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      // In a hierarchy, a child inherits the bean and the properties.
      if (context.getParent() != null && context.getParent().containsBean(BEAN)) {
        return;
      }
      TestBroker broker = TestBrokerBuilder.from(options).start();
      var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
      beans.registerSingleton(BEAN, broker);
      // Beans are destroyed in reverse order, so the broker stops after its clients.
      beans.registerDisposableBean(BEAN, broker::close);
      var sources = context.getEnvironment().getPropertySources();
      sources.addFirst(new SystemEnvironmentPropertySource("polymq-systemEnvironment", new HashMap<>(broker.env())));
      sources.addFirst(new MapPropertySource("polymq", properties(broker)));
    }
  }

  private static Map<String, Object> properties(TestBroker broker) {
    var properties = new HashMap<String, Object>();
    PROPERTIES.forEach((property, variable) -> {
      if (broker.env().containsKey(variable)) {
        properties.put(property, broker.env(variable));
      }
    });
    if (broker.ports().containsKey("amqp")) {
      // The first is for applications that build their own connection factory, and the others for the two AMQP 1.0 clients.
      for (String prefix : List.of("spring.rabbitmq", "spring.amqp", "spring.amqp.rabbitmq")) {
        properties.put(prefix + ".host", "127.0.0.1");
        properties.put(prefix + ".port", broker.ports().get("amqp"));
      }
    }
    return properties;
  }
}
