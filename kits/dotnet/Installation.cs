using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace Polymq.Testing;

/// <summary>Unpacks the package's broker and this platform's Node.js into the user's cache, once for each build.</summary>
internal static class Installation
{
    private const string OtherCommand = "set POLYMQ_KIT_COMMAND to the path of a polymq command.";
    private const int RenameTriesMax = 40;
    private static readonly TimeSpan RenamePause = TimeSpan.FromMilliseconds(250);
    private static readonly object Unpacking = new();

    private sealed record Manifest(string Main, Dictionary<string, Runtime> Platforms);

    private sealed record Runtime(string Folder, string Node);

    public static string[] Command()
    {
        if (Variable("POLYMQ_KIT_COMMAND") is { } given)
            return [given];
        using var stream = Resource("broker.json");
        var manifest = JsonSerializer.Deserialize<Manifest>(stream, TestBroker.JsonOptions)!;
        if (!manifest.Platforms.TryGetValue(Platform(), out var runtime))
        {
            throw Failure($"this package has no Node.js for {Platform()}, only for {string.Join(", ", manifest.Platforms.Keys)}. "
                + $"Build it for this platform, or {OtherCommand}");
        }
        var folder = Path.GetFullPath(Path.Combine(Cache(), runtime.Folder));
        lock (Unpacking)
        {
            if (!Directory.Exists(folder))
                Install(folder);
        }
        string[] files = [Path.Combine(folder, runtime.Node), Path.Combine(folder, manifest.Main)];
        return files.All(File.Exists) ? files : throw Failure($"files are missing in {folder}. Delete that folder.");
    }

    /// <summary>The folder appears whole, by a rename. If another process is faster, its copy is used.</summary>
    private static void Install(string folder)
    {
        var partial = Path.Combine(Cache(), $"partial-{Guid.NewGuid():N}");
        try
        {
            foreach (var name in new[] { "broker.zip", $"node-{Platform()}.zip" })
            {
                using var zip = Resource(name);
                ZipFile.ExtractToDirectory(zip, partial);
            }
            Rename(partial, folder);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            if (Directory.Exists(partial))
                Directory.Delete(partial, recursive: true);
            if (!Directory.Exists(folder))
                throw Failure($"cannot unpack it into {folder} ({error.Message}). Set POLYMQ_KIT_CACHE to a writable folder.");
        }
    }

    /// <summary>Windows refuses to rename a folder while a virus scanner reads one of its new files.</summary>
    private static void Rename(string from, string to)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                Directory.Move(from, to);
                return;
            }
            catch (IOException) when (OperatingSystem.IsWindows() && tries < RenameTriesMax && !Directory.Exists(to))
            {
                Thread.Sleep(RenamePause);
            }
        }
    }

    private static Stream Resource(string name) =>
        typeof(Installation).Assembly.GetManifestResourceStream(name)
        ?? throw Failure($"this package has no broker. Build it with `npm run release`, or {OtherCommand}");

    private static string Cache()
    {
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        var caches = Variable("XDG_CACHE_HOME") ?? Variable("LOCALAPPDATA") ?? Path.Combine(home, ".cache");
        return Variable("POLYMQ_KIT_CACHE") ?? Path.Combine(caches, "polymq");
    }

    /// <summary>In Node's words, such as linux-x64. Windows on arm64 emulates x64.</summary>
    private static string Platform()
    {
        var system = OperatingSystem.IsWindows() ? "win32" : OperatingSystem.IsMacOS() ? "darwin" : "linux";
        return $"{system}-{RuntimeInformation.OSArchitecture}".ToLowerInvariant()
            .Replace("win32-arm64", "win32-x64", StringComparison.Ordinal);
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static PolymqException Failure(string reason) => new($"Polymq did not start: {reason}");
}
