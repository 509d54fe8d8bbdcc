package polymq.testing;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class a private broker, which is reset before each test. Constructors and methods get it as a
 * {@link TestBroker} parameter. In a Spring test, it also points the application's properties at the broker.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(PolymqExtension.class)
public @interface PolymqTest {
  /** Settings and declarations as YAML or JSON, in the shape of polymq.yaml. */
  String config() default "";

  /** The path of a configuration file, in place of {@link #config}. */
  String configFile() default "";

  /** The paths of other tools' files that declare resources, such as Terraform's. */
  String[] imports() default {};

  /** The protocols to serve, such as sqs and kafka. The default is all. */
  String[] protocols() default {};

  /** Whether likely mistakes fail, such as a check on an unknown channel. */
  boolean strict() default true;

  /** Strict points to add or remove: "NAME" enforces one, and "-NAME" turns one off. */
  String[] strictPoints() default {};

  /** Whether to open the usual ports, such as 5672, in place of free ones. The start fails if one is taken. */
  boolean standardPorts() default false;

  /** An administrator's token, for a configuration that turns on authentication. */
  String token() default "";

  /** Whether the queues and topics that clients have created stay between tests. In a Spring test they always do. */
  boolean keepResources() default false;

  /** Whether the broker is reset before each test. Turn it off to test what an application sends at its start. */
  boolean reset() default true;
}
