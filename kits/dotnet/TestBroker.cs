using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Polymq.Testing;

/// <summary>A private broker, in memory and on free loopback ports.</summary>
public sealed class TestBroker : IAsyncDisposable
{
    internal static readonly JsonSerializerOptions JsonOptions = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        MaxDepth = 1024,
    };

    // The timeout is above the longest wait that the broker accepts.
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromMinutes(11),
    };

    private readonly BrokerProcess _process;
    private readonly Ready _ready;
    private readonly TestBrokerOptions _options;
    private readonly Lazy<Task> _stop;
    private volatile bool _stopped;

    private TestBroker(BrokerProcess process, Ready ready, TestBrokerOptions options)
    {
        _process = process;
        _ready = ready;
        _options = options;
        _stop = new(StopAsync);
    }

    /// <summary>The variables that point clients at the broker, such as SERVICEBUS_CONNECTION_STRING.</summary>
    public IReadOnlyDictionary<string, string> Env => _ready.Env;

    /// <summary>Each listener's address, by names such as api and amqp.</summary>
    public IReadOnlyDictionary<string, string> Endpoints => _ready.Endpoints;

    /// <summary>Each listener's port, by the same names.</summary>
    public IReadOnlyDictionary<string, int> Ports => _ready.Ports;

    /// <summary>Starts a broker. By default it is strict and serves all protocols.</summary>
    public static async Task<TestBroker> StartAsync(
        TestBrokerOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        if (options is { Config: not null, ConfigFile: not null })
            throw new ArgumentException("Give either Config or ConfigFile.", nameof(options));
        var temporary = options.Config is null ? null : Path.GetTempFileName();
        try
        {
            if (temporary is not null)
                await File.WriteAllTextAsync(temporary, options.Config, cancellationToken).ConfigureAwait(false);
            var process = new BrokerProcess(Flags(options, temporary ?? options.ConfigFile));
            return new(process, await process.WaitUntilReadyAsync(cancellationToken).ConfigureAwait(false), options);
        }
        finally
        {
            if (temporary is not null)
                File.Delete(temporary);
        }
    }

    /// <summary>Returns the first match since the last reset, or waits for one. It consumes nothing.</summary>
    public Task<FoundMessage> WaitForMessageAsync(MessageQuery query, CancellationToken cancellationToken = default) =>
        CallAsync<FoundMessage>(HttpMethod.Post, "wait", query, cancellationToken);

    /// <summary>Fails if a message has matched since the last reset, or matches within the timeout.</summary>
    public Task ExpectNoMessageAsync(MessageQuery query, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Post, "expect-no-message", query, cancellationToken);

    /// <summary>Waits until no message is ready or in flight, and no consumer group lags.</summary>
    public Task WaitUntilIdleAsync(
        string? channel = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Post, "idle", new MessageQuery(channel) { Timeout = timeout }, cancellationToken);

    /// <summary>Waits until a client is subscribed or polls. A Kafka group must be fetching its partitions.</summary>
    public Task WaitForConsumerAsync(ConsumerQuery query, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Post, "consumer", query, cancellationToken);

    /// <summary>Makes the data ports "refuse" or "hang", until the outage is ended or the broker is reset.</summary>
    public Task StartOutageAsync(string mode = "refuse", CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Post, "outage", new { mode }, cancellationToken);

    /// <summary>Ends the outage. The ports serve again, on the same addresses.</summary>
    public Task EndOutageAsync(CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Delete, "outage", null, cancellationToken);

    /// <summary>What happened to the message with this id, or else to those that contain this text.</summary>
    public Task<MessageTrace> TraceAsync(string idOrText, CancellationToken cancellationToken = default) =>
        CallAsync<MessageTrace>(HttpMethod.Post, "trace", idOrText, cancellationToken);

    /// <summary>What happened to the messages that match.</summary>
    public Task<MessageTrace> TraceAsync(TraceSearch search, CancellationToken cancellationToken = default) =>
        CallAsync<MessageTrace>(HttpMethod.Post, "trace", search, cancellationToken);

    /// <summary>The trace and the broker's warnings since the last reset, or why they are not available.</summary>
    public async Task<string> ReportAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            return await GetAsync<string>("report", "text", cancellationToken).ConfigureAwait(false) + _process.Log;
        }
        catch (PolymqException error)
        {
            return error.Message;
        }
    }

    /// <summary>Moves the broker's clock forward, and returns when everything that fell due has happened.</summary>
    public Task AdvanceAsync(TimeSpan duration, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Post, "clock", new { advanceMs = (long)duration.TotalMilliseconds }, cancellationToken);

    /// <summary>Reads the broker's clock.</summary>
    public async Task<DateTimeOffset> NowAsync(CancellationToken cancellationToken = default) =>
        DateTimeOffset.FromUnixTimeMilliseconds(await GetAsync<long>("clock", "now", cancellationToken).ConfigureAwait(false));

    /// <summary>Injects a fault.</summary>
    public Task<ActiveFault> AddFaultAsync(Fault fault, CancellationToken cancellationToken = default) =>
        CallAsync<ActiveFault>(HttpMethod.Post, "faults", fault, cancellationToken);

    /// <summary>Lists the faults, oldest first.</summary>
    public Task<IReadOnlyList<ActiveFault>> ListFaultsAsync(CancellationToken cancellationToken = default) =>
        GetAsync<IReadOnlyList<ActiveFault>>("faults", "faults", cancellationToken);

    /// <summary>Removes one fault.</summary>
    public Task RemoveFaultAsync(string id, CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Delete, $"faults/{Uri.EscapeDataString(id)}", null, cancellationToken);

    /// <summary>Removes all faults.</summary>
    public Task ClearFaultsAsync(CancellationToken cancellationToken = default) =>
        CallAsync(HttpMethod.Delete, "faults", null, cancellationToken);

    /// <summary>Removes messages, traces, faults and, unless they are kept, all undeclared resources.</summary>
    public async Task ResetAsync(bool keepResources = false, CancellationToken cancellationToken = default)
    {
        await CallAsync(HttpMethod.Post, "reset", new { keepResources }, cancellationToken).ConfigureAwait(false);
        _process.ClearLog();
    }

    /// <summary>
    /// Call it after a failed test, as a failed wait does. With POLYMQ_KEEP_OPEN_SECONDS, the first call prints the link
    /// to the traces, and waits that long.
    /// </summary>
    public Task KeepOpenAsync(CancellationToken cancellationToken = default) =>
        _stopped || _ready.KeepOpen is null ? Task.CompletedTask : _ready.KeepOpen.WaitOnceAsync(cancellationToken);

    /// <summary>Stops the broker. Calling it again does nothing.</summary>
    public ValueTask DisposeAsync() => new(_stop.Value);

    private async Task StopAsync()
    {
        var report = _options.Output is null ? "" : await ReportAsync().ConfigureAwait(false);
        _stopped = true;
        await _process.StopAsync().ConfigureAwait(false);
        _options.Output?.Invoke(report);
    }

    private static IEnumerable<string> Flags(TestBrokerOptions options, string? configFile)
    {
        if (configFile is not null)
            yield return $"--config={configFile}";
        foreach (var path in options.Imports)
            yield return $"--import={path}";
        if (options.Protocols.Count > 0)
            yield return $"--only={string.Join(',', options.Protocols)}";
        if (options.Strict)
            yield return "--strict";
        if (options.StrictPoints.Count > 0)
            yield return $"--strict-points={string.Join(',', options.StrictPoints)}";
        if (options.StandardPorts)
            yield return "--standard-ports";
        if (options.SnsCertUrlHost is not null)
            yield return $"--connectors-aws-sns-cert-url-host={options.SnsCertUrlHost}";
    }

    private async Task<T> GetAsync<T>(string route, string field, CancellationToken cancellationToken)
    {
        var answer = await CallAsync(HttpMethod.Get, route, null, cancellationToken).ConfigureAwait(false);
        return answer.GetProperty(field).Deserialize<T>(JsonOptions)!;
    }

    private async Task<T> CallAsync<T>(HttpMethod method, string route, object input, CancellationToken cancellationToken) =>
        (await CallAsync(method, route, input, cancellationToken).ConfigureAwait(false)).Deserialize<T>(JsonOptions)!;

    private async Task<JsonElement> CallAsync(
        HttpMethod method, string route, object? input, CancellationToken cancellationToken)
    {
        using var response = await SendAsync(method, route, input, cancellationToken).ConfigureAwait(false);
        var text = await response.Content.ReadAsStringAsync(cancellationToken).ConfigureAwait(false);
        var answer = JsonSerializer.Deserialize<JsonElement>(text.Length == 0 ? "{}" : text, JsonOptions);
        if (response.StatusCode is HttpStatusCode.RequestTimeout or HttpStatusCode.Conflict)
        {
            var report = await ReportAsync(cancellationToken).ConfigureAwait(false);
            await KeepOpenAsync(cancellationToken).ConfigureAwait(false);
            throw new ExpectationFailedException($"{answer.GetProperty("message")}\n\n{report}");
        }
        if (!response.IsSuccessStatusCode)
            throw new PolymqException(answer.GetProperty("message").ToString());
        if (answer.TryGetProperty("warnings", out var warnings))
        {
            foreach (var warning in warnings.EnumerateArray())
                (_options.Output ?? Console.Error.WriteLine)($"Polymq: {warning}");
        }
        return answer;
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string route, object? input, CancellationToken cancellationToken)
    {
        // By now, another test's broker may have the port.
        if (_stopped)
            throw new PolymqException("The test broker has been stopped.");
        using var request = new HttpRequestMessage(method, $"{Endpoints["api"]}/api/v1/test/{route}");
        if (input is not null)
            request.Content = new StringContent(JsonSerializer.Serialize(input, JsonOptions));
        if (_options.Token is not null)
            request.Headers.Authorization = new("Bearer", _options.Token);
        try
        {
            return await Http.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (HttpRequestException error)
        {
            throw new PolymqException($"Polymq does not answer: {error.Message}\n{_process.Log}", error);
        }
    }
}
