package polymq.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Runs {@code polymq dev --private}, which exits when its standard input closes, even after a SIGKILL here. */
final class BrokerProcess {
  private static final int START_SECONDS_MAX = 120;
  private static final int STOP_SECONDS_MAX = 10;
  private static final int LOG_LINES_MAX = 100;
  private static final AtomicBoolean HAS_PAUSED = new AtomicBoolean();

  final Map<String, Object> ready;
  private final Queue<String> log = new ArrayBlockingQueue<>(LOG_LINES_MAX);
  private final Process child;
  private final Thread logReader;

  BrokerProcess(List<String> flags) throws IOException {
    var command = new ArrayList<>(Installation.command());
    command.addAll(List.of("dev", "--private"));
    command.addAll(flags);
    var builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(name -> name.matches("(?i)NODE_OPTIONS|.*_PROXY"));
    child = builder.start();
    logReader = startDaemon(this::readLog);
    ready = readReadyLine();
  }

  String log() {
    return String.join("\n", log);
  }

  void clearLog() {
    log.clear();
  }

  void keepOpen() {
    if (!(ready.get("keepOpen") instanceof Map<?, ?> wanted) || !child.isAlive() || HAS_PAUSED.getAndSet(true)) {
      return;
    }
    String notice = (String) wanted.get("notice");
    System.err.println(notice);
    // A build tool may hide the tests' output.
    try (var terminal = new FileOutputStream(File.separatorChar == '/' ? "/dev/tty" : "CON")) {
      terminal.write(notice.getBytes(UTF_8));
    } catch (IOException _) {
      // There is no terminal.
    }
    try {
      child.waitFor(((Number) wanted.get("seconds")).longValue(), SECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  void stop() {
    try {
      child.getOutputStream().close();
      if (child.waitFor(STOP_SECONDS_MAX, SECONDS)) {
        logReader.join(SECONDS.toMillis(STOP_SECONDS_MAX));
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } catch (IOException _) {
      // The process is killed instead.
    } finally {
      child.destroyForcibly();
    }
  }

  private Map<String, Object> readReadyLine() {
    var line = new FutureTask<>(child.inputReader(UTF_8)::readLine);
    startDaemon(line);
    String reason;
    try {
      String text = line.get(START_SECONDS_MAX, SECONDS);
      if (text != null) {
        return Json.read(text);
      }
      reason = child.waitFor(STOP_SECONDS_MAX, SECONDS) ? "exit code " + child.exitValue() : "it closed its output";
    } catch (TimeoutException _) {
      reason = "it was not ready within " + START_SECONDS_MAX + " seconds";
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      reason = "the thread was interrupted";
    } catch (ExecutionException | PolymqException error) {
      reason = error.getMessage();
    }
    stop();
    throw new PolymqException("Polymq did not start: " + reason + "\n" + log());
  }

  private void readLog() {
    try (var lines = child.errorReader(UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        while (!log.offer(line)) {
          log.poll();
        }
      }
    } catch (IOException _) {
      // Killing the process closes the stream.
    }
  }

  private static Thread startDaemon(Runnable work) {
    return Thread.ofPlatform().name("polymq-output").daemon().start(work);
  }
}
