using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace Polymq.Testing;

/// <summary>Unpacks the package's broker and Node.js into the user's cache, once for each build.</summary>
internal static class Installation
{
    private const string OtherCommand = "set POLYMQ_KIT_COMMAND to the path of a polymq command.";
    private static readonly object Unpacking = new();

    private sealed record Manifest(string Platform, string Folder, string Node, string Main);

    public static string[] Command()
    {
        if (Variable("POLYMQ_KIT_COMMAND") is { } given)
            return [given];
        using var stream = Resource("broker.json");
        var manifest = JsonSerializer.Deserialize<Manifest>(stream, TestBroker.JsonOptions)!;
        if (manifest.Platform != Platform())
            throw Failure($"this package is for {manifest.Platform}. Use the one for {Platform()}, or {OtherCommand}");
        var folder = Path.GetFullPath(Path.Combine(Cache(), manifest.Folder));
        lock (Unpacking)
        {
            if (!Directory.Exists(folder))
                Install(folder);
        }
        string[] files = [Path.Combine(folder, manifest.Node), Path.Combine(folder, manifest.Main)];
        return files.All(File.Exists) ? files : throw Failure($"files are missing in {folder}. Delete that folder.");
    }

    /// <summary>The folder appears whole, by a rename. If another process is faster, its copy is used.</summary>
    private static void Install(string folder)
    {
        var partial = Path.Combine(Cache(), $"partial-{Guid.NewGuid():N}");
        try
        {
            using var zip = Resource("broker.zip");
            ZipFile.ExtractToDirectory(zip, partial);
            Directory.Move(partial, folder);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            if (Directory.Exists(partial))
                Directory.Delete(partial, recursive: true);
            if (!Directory.Exists(folder))
                throw Failure($"cannot unpack it into {folder} ({error.Message}). Set POLYMQ_KIT_CACHE to a writable folder.");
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

    /// <summary>In Node's words, such as linux-x64.</summary>
    private static string Platform()
    {
        var system = OperatingSystem.IsWindows() ? "win32" : OperatingSystem.IsMacOS() ? "darwin" : "linux";
        return $"{system}-{RuntimeInformation.OSArchitecture}".ToLowerInvariant();
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static PolymqException Failure(string reason) => new($"Polymq did not start: {reason}");
}
