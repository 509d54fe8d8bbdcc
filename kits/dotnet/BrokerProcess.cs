using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using System.Text.Json;

namespace Polymq.Testing;

/// <summary>The line that the broker prints when it is ready.</summary>
internal sealed record Ready(
    Dictionary<string, string> Env, Dictionary<string, string> Endpoints, Dictionary<string, int> Ports, Pause? KeepOpen);

/// <summary>What POLYMQ_KEEP_OPEN_SECONDS asks for after a failure.</summary>
internal sealed record Pause(int Seconds, string Notice)
{
    private static int _count;

    public async Task WaitOnceAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Increment(ref _count) > 1)
            return;
        Console.Error.WriteLine(Notice);
        try
        {
            // `dotnet test` hides the tests' output.
            var terminal = OperatingSystem.IsWindows() ? @"\\.\CONOUT$" : "/dev/tty";
            using var stream = new FileStream(terminal, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            stream.Write(Encoding.UTF8.GetBytes(Notice));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            // There is no terminal.
        }
        await Task.Delay(TimeSpan.FromSeconds(Seconds), cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

/// <summary>Runs <c>polymq dev --private</c>, which exits when its standard input closes, even after a SIGKILL here.</summary>
internal sealed class BrokerProcess
{
    private const int LogLinesMax = 100;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentQueue<string> _log = new();
    private readonly Process _child;

    public BrokerProcess(IEnumerable<string> flags)
    {
        var command = Installation.Command();
        var start = new ProcessStartInfo(command[0], [.. command[1..], "dev", "--private", .. flags])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
            CreateNoWindow = true,
        };
        foreach (var name in start.Environment.Keys.Where(IsIgnoredVariable).ToList())
            start.Environment.Remove(name);
        try
        {
            _child = Process.Start(start)!;
        }
        catch (Win32Exception error)
        {
            throw new PolymqException($"Polymq did not start: {error.Message}", error);
        }
        _child.ErrorDataReceived += (_, line) => AddToLog(line.Data);
        _child.BeginErrorReadLine();
    }

    public string Log => string.Join('\n', _log);

    public void ClearLog() => _log.Clear();

    /// <summary>Stops the process if it does not get ready.</summary>
    public async Task<Ready> WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        string? line = null;
        try
        {
            line = await _child.StandardOutput.ReadLineAsync(cancellationToken).AsTask()
                .WaitAsync(StartTimeout, cancellationToken).ConfigureAwait(false);
            if (JsonSerializer.Deserialize<Ready>(line ?? "", TestBroker.JsonOptions) is { Env: not null } ready)
                return ready;
        }
        catch (TimeoutException)
        {
            line = $"It was not ready within {StartTimeout.TotalSeconds} seconds.";
        }
        catch (Exception error) when (error is JsonException or OperationCanceledException)
        {
            // Both are reported below, once the process has ended and its log is complete.
        }
        var code = await StopAsync().ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        throw new PolymqException($"Polymq did not start (exit code {code}): {line}\n{Log}");
    }

    /// <summary>Returns the exit code, or null if the process had to be killed. Call it once.</summary>
    public async Task<int?> StopAsync()
    {
        using var child = _child;
        using var output = child.StandardOutput;
        child.StandardInput.BaseStream.Close();
        try
        {
            await child.WaitForExitAsync().WaitAsync(StopTimeout).ConfigureAwait(false);
            return child.ExitCode;
        }
        catch (TimeoutException)
        {
            child.Kill(entireProcessTree: true);
            return null;
        }
    }

    private void AddToLog(string? line)
    {
        if (line is not null)
            _log.Enqueue(line);
        if (_log.Count > LogLinesMax)
            _log.TryDequeue(out _);
    }

    private static bool IsIgnoredVariable(string name) =>
        name.Equals("NODE_OPTIONS", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith("_PROXY", StringComparison.OrdinalIgnoreCase);
}
