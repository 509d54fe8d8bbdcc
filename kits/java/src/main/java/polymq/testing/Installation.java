package polymq.testing;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.ZipInputStream;

/** Unpacks the jar's broker and this platform's Node.js into the user's cache, once for each build. */
final class Installation {
  private static final String OTHER_COMMAND = "set POLYMQ_KIT_COMMAND to the path of a polymq command.";
  private static final int RENAME_TRIES_MAX = 40;
  private static final long RENAME_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private Installation() {}

  static synchronized List<String> command() throws IOException {
    Optional<String> given = variable("POLYMQ_KIT_COMMAND");
    if (given.isPresent()) {
      return List.of(given.get());
    }
    Manifest manifest = readManifest();
    Path folder = cache().resolve(manifest.folder());
    if (!Files.isDirectory(folder)) {
      try {
        install(folder, manifest);
      } catch (IOException error) {
        throw new PolymqException("Polymq did not start: cannot unpack it into " + folder + " (" + error
            + "). Set POLYMQ_KIT_CACHE to a writable folder.", error);
      }
    }
    List<Path> files = List.of(folder.resolve(manifest.node()), folder.resolve(manifest.main()));
    if (!files.stream().allMatch(Files::exists)) {
      throw new PolymqException("Polymq did not start: files are missing in " + folder + ". Delete that folder.");
    }
    return files.stream().map(Path::toString).toList();
  }

  private record Manifest(String platform, String folder, String node, String main) {}

  private static Manifest readManifest() throws IOException {
    try (var stream = resource("broker.json")) {
      var fields = Json.read(new String(stream.readAllBytes(), StandardCharsets.UTF_8));
      Map<String, Map<String, String>> platforms = Json.cast(fields.get("platforms"));
      String platform = platform();
      if (!platforms.containsKey(platform)) {
        throw new PolymqException("Polymq did not start: this jar has no Node.js for " + platform + ", only for "
            + String.join(", ", platforms.keySet()) + ". Build it for this platform, or " + OTHER_COMMAND);
      }
      var own = platforms.get(platform);
      return new Manifest(platform, own.get("folder"), own.get("node"), (String) fields.get("main"));
    }
  }

  /** The folder appears whole, by a rename. If another process is faster, its copy is used. */
  private static void install(Path folder, Manifest manifest) throws IOException {
    if (!Files.isDirectory(folder.getParent())) {
      Files.createDirectories(folder.getParent());
    }
    Path partial = Files.createTempDirectory(folder.getParent(), "partial-");
    try {
      unzip("broker.zip", partial, manifest);
      unzip("node-" + manifest.platform() + ".zip", partial, manifest);
      rename(partial, folder);
    } catch (IOException error) {
      try (var files = Files.walk(partial)) {
        files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
      }
      if (!Files.isDirectory(folder)) {
        throw error;
      }
    }
  }

  private static void unzip(String resource, Path folder, Manifest manifest) throws IOException {
    try (var zip = new ZipInputStream(new BufferedInputStream(resource(resource)))) {
      for (var entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = folder.resolve(entry.getName());
        Files.createDirectories(file.getParent());
        Files.copy(zip, file);
        // ZipInputStream does not read permissions.
        if (entry.getName().equals(manifest.node()) || file.getParent().endsWith("bin")) {
          file.toFile().setExecutable(true);
        }
      }
    }
  }

  /** Windows refuses to rename a folder while a virus scanner reads one of its new files. */
  private static void rename(Path from, Path to) throws IOException {
    for (int tries = 1; ; tries++) {
      try {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        return;
      } catch (AccessDeniedException error) {
        if (tries == RENAME_TRIES_MAX || Files.isDirectory(to)) {
          throw error;
        }
        LockSupport.parkNanos(RENAME_PAUSE_NANOS);
      }
    }
  }

  private static InputStream resource(String name) {
    InputStream stream = Installation.class.getResourceAsStream(name);
    if (stream == null) {
      throw new PolymqException(
          "Polymq did not start: this jar has no broker. Build it with `npm run release`, or " + OTHER_COMMAND);
    }
    return stream;
  }

  private static Path cache() {
    Path caches = variable("XDG_CACHE_HOME")
        .or(() -> variable("LOCALAPPDATA"))
        .map(Path::of)
        .orElse(Path.of(System.getProperty("user.home"), ".cache"));
    return variable("POLYMQ_KIT_CACHE").map(Path::of).orElse(caches.resolve("polymq")).toAbsolutePath();
  }

  /** In Node's words, such as linux-x64. Windows on arm64 emulates x64. */
  private static String platform() {
    String name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
    String system = name.replaceFirst("^windows.*", "win32").replaceFirst("^mac.*", "darwin");
    String processor = System.getProperty("os.arch").replaceFirst("amd64|x86_64", "x64").replace("aarch64", "arm64");
    return (system + "-" + processor).replace("win32-arm64", "win32-x64");
  }

  private static Optional<String> variable(String name) {
    return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isEmpty());
  }
}
