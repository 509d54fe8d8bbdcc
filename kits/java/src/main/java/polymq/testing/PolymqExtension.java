package polymq.testing;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;
import static org.junit.platform.commons.support.AnnotationSupport.findRepeatableAnnotations;

import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.opentest4j.TestAbortedException;

/** The extension behind {@link PolymqTest}. It loads {@link SpringSupport} only in a Spring test. */
final class PolymqExtension
    implements ParameterResolver, BeforeEachCallback, AfterTestExecutionCallback, AfterEachCallback, AfterAllCallback {
  private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == TestBroker.class
        && !(usesSpring(context) && SpringSupport.autowires(parameter, context));
  }

  @Override
  public TestBroker resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return broker(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) throws InterruptedException {
    TestBroker broker = broker(context);
    broker.testLock.lockInterruptibly();
    store(context).put(TestBroker.class, broker);
    if (!options(context).reset()) {
      return;
    }
    if (!broker.hasRunTest && usesSpring(context)) {
      warnOfStartupMessages(broker);
    }
    broker.hasRunTest = true;
    // A Spring application declares its queues once, and its listeners keep running.
    broker.reset(usesSpring(context) || options(context).keepResources());
  }

  /** Takes the trace before the test's own cleanup closes its consumers. */
  @Override
  public void afterTestExecution(ExtensionContext context) {
    addReport(context, store(context).get(TestBroker.class, TestBroker.class));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (store(context).remove(TestBroker.class) instanceof TestBroker broker) {
      try {
        addReport(context, broker);
      } finally {
        broker.testLock.unlock();
      }
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (store(context).remove(TestBroker.class) instanceof TestBroker broker) {
      broker.close();
    }
  }

  @SuppressWarnings("deprecation") // JUnit 5 lacks computeIfAbsent, which replaces getOrComputeIfAbsent in JUnit 6.
  private static TestBroker broker(ExtensionContext context) {
    if (usesSpring(context)) {
      return SpringSupport.broker(context);
    }
    var store = store(annotated(context));
    // Reading this entry repeats the error of a failed start, so afterAll reads one that only a success leaves.
    TestBroker broker = store.getOrComputeIfAbsent(
        options(context), options -> TestBrokerBuilder.from(options).start(), TestBroker.class);
    store.put(TestBroker.class, broker);
    return broker;
  }

  private static void warnOfStartupMessages(TestBroker broker) {
    try {
      String channel = broker.waitForMessage(Query.anyChannel().event("published").timeout(Duration.ZERO)).channel();
      System.err.println("Polymq: The reset before the first test removes what the application sent to " + channel
          + " at its start. To test those messages, use a class with @PolymqTest(reset = false).");
    } catch (AssertionError | PolymqException _) {
      // It has sent nothing, or tracing is off.
    }
  }

  private static void addReport(ExtensionContext context, TestBroker broker) {
    context.getExecutionException()
        .filter(failure -> !(failure instanceof TestAbortedException))
        .filter(failure -> Arrays.stream(failure.getSuppressed()).noneMatch(Report.class::isInstance))
        .ifPresent(failure -> {
          failure.addSuppressed(new Report(broker.report()));
          broker.keepOpen();
        });
  }

  /** The context of the nearest class with the annotation. Its nested classes share its broker. */
  private static ExtensionContext annotated(ExtensionContext context) {
    boolean isAnnotated = findAnnotation(context.getElement(), PolymqTest.class).isPresent();
    return isAnnotated ? context : annotated(context.getParent().orElseThrow());
  }

  private static PolymqTest options(ExtensionContext context) {
    return findAnnotation(annotated(context).getElement(), PolymqTest.class).orElseThrow();
  }

  private static boolean usesSpring(ExtensionContext context) {
    boolean isDeclaredHere = findRepeatableAnnotations(context.getElement(), ExtendWith.class).stream()
        .flatMap(annotation -> Arrays.stream(annotation.value()))
        .anyMatch(extension -> extension.getName().equals(SPRING_EXTENSION));
    return isDeclaredHere || context.getParent().filter(PolymqExtension::usesSpring).isPresent();
  }

  /** A store that does not inherit the values of enclosing contexts. */
  private static ExtensionContext.Store store(ExtensionContext context) {
    return context.getStore(ExtensionContext.Namespace.create(PolymqExtension.class, context.getUniqueId()));
  }

  /** As a suppressed exception, the trace stays with its failure when tests run in parallel. */
  private static final class Report extends RuntimeException {
    private static final long serialVersionUID = 1;

    Report(String text) {
      super(text, null, false, false);
    }
  }
}
