using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Polymq.Testing;

/// <summary>Sends through SQS's JSON protocol and the admin API, because the real clients are on NuGet.</summary>
class Scenarios(TestBroker mq)
{
    static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    string QueueUrl => $"{mq.Env["AWS_ENDPOINT_URL"]}/000000000000/orders";

    public async Task Kafka()
    {
        await Admin("resources/kafka-topic", new { name = "orders" });
        await Admin("queues/kafka.orders/publish", new { body = """{"id": 7, "total": 12}""" });
        var message = await mq.WaitForMessageAsync(new("kafka.orders") { Body = new { id = 7 } });
        Equal(12, message.Json.GetProperty("total").GetInt32());
    }

    public async Task Sqs()
    {
        var id = await Send("hello");
        await CallSqs("DeleteMessage", new { QueueUrl, ReceiptHandle = (await Receive())[0]["ReceiptHandle"] });
        Equal("hello", (await mq.WaitForMessageAsync(new(QueueUrl) { Event = "acked", MessageId = id })).Body);
        await mq.WaitUntilIdleAsync("sqs.orders", TimeSpan.FromMinutes(1));
        await mq.ExpectNoMessageAsync(new("sqs.orders") { Count = 2 });
    }

    public async Task Amqp()
    {
        var attributes = new Dictionary<string, string> { ["Source"] = "web" };
        await Admin("queues/amqp.default.jobs/publish", new { body = "job", attributes });
        var message = await mq.WaitForMessageAsync(new() { Attributes = attributes });
        Equal(("amqp.default.jobs", "web"), (message.Channel, message.Attributes["Source"]));
    }

    public async Task Sns()
    {
        await Admin("queues/sns.news/publish", new { body = "news" });
        var envelope = (await mq.WaitForMessageAsync(new("sqs.orders"))).Details["envelope"];
        var url = new Uri(envelope.GetProperty("SigningCertURL").GetString());
        Equal(("https", "sns.us-east-1.amazonaws.com", ".pem"), (url.Scheme, url.Host, Path.GetExtension(url.AbsolutePath)));
    }

    public async Task Values()
    {
        var body = new { Id = 9007199254740993, Note = "é\"\n😀", Gone = (string)null };
        await Send(JsonSerializer.Serialize(body));
        Equal(body, (await mq.WaitForMessageAsync(new() { Body = body })).Json.Deserialize(body.GetType()));
        await mq.ExpectNoMessageAsync(new() { Body = body with { Id = 9007199254740992 } });
        await mq.ExpectNoMessageAsync(new() { Body = body with { Note = null } });
    }

    public async Task Clock()
    {
        var before = await mq.NowAsync();
        await CallSqs("SendMessage", new { QueueUrl, MessageBody = "later", DelaySeconds = 900 });
        Equal(0, (await Receive()).Count);
        await mq.AdvanceAsync(TimeSpan.FromMinutes(15));
        Equal(1, (await Receive()).Count);
        Equal(true, await mq.NowAsync() >= before.AddMinutes(15));
        await mq.ResetAsync();
        Equal(false, await StaysAheadAfterReset(mq));
    }

    public async Task Faults()
    {
        var fault = await mq.AddFaultAsync(new("sqs.orders", "delay") { Delay = TimeSpan.FromHours(1), Count = 2 });
        await mq.AddFaultAsync(new("sqs.orders", "error") { Operation = "ack", Probability = 0.5, Seed = 7 });
        await Send("held");
        Equal(0, (await Receive()).Count);
        Equal(1, (await mq.ListFaultsAsync())[0].Applied);
        await mq.RemoveFaultAsync(fault.Id);
        Equal(7L, (await mq.ListFaultsAsync()).Single().Seed);
        await mq.ClearFaultsAsync();
        Equal(0, (await mq.ListFaultsAsync()).Count);
    }

    public async Task Consumer()
    {
        _ = CallSqs("ReceiveMessage", new { QueueUrl, WaitTimeSeconds = 20 });
        await mq.WaitForConsumerAsync(new("sqs.orders") { Count = 1 });
        await mq.WaitForConsumerAsync(new("sqs.orders") { Group = "billing", Timeout = TimeSpan.FromMilliseconds(50) });
    }

    public async Task Outage()
    {
        await Send("before");
        await mq.StartOutageAsync();
        Equal(true, await Send("during").ContinueWith(sent => sent.IsFaulted));
        await mq.EndOutageAsync();
        Equal(1, (await Receive()).Count);
    }

    public async Task Errors()
    {
        await mq.AddFaultAsync(new("sqs.orders", "error") { Error = "RequestThrottled", Partial = true });
        var sent = await CallSqs("SendMessageBatch", new { QueueUrl, Entries = new[] { new { Id = "a", MessageBody = "a" } } });
        Equal("RequestThrottled", (string)sent["Failed"][0]["Code"]);
    }

    public async Task Points()
    {
        await using var own = await TestBroker.StartAsync(new() { StrictPoints = ["-clock-after-reset"] });
        Equal(true, await StaysAheadAfterReset(own));
    }

    static async Task<bool> StaysAheadAfterReset(TestBroker broker)
    {
        var before = await broker.NowAsync();
        await broker.AdvanceAsync(TimeSpan.FromDays(1));
        await broker.ResetAsync();
        return await broker.NowAsync() >= before.AddDays(1);
    }

    public async Task Reset()
    {
        var extra = await CallSqs("CreateQueue", new { QueueName = "extra" });
        await CallSqs("SendMessage", new { QueueUrl = extra["QueueUrl"], MessageBody = "old" });
        await mq.ResetAsync(keepResources: true);
        await mq.ExpectNoMessageAsync(new("sqs.extra"));
        await mq.ResetAsync();
        Equal(1, (await CallSqs("ListQueues", new { }))["QueueUrls"].AsArray().Count);
    }

    public async Task Trace()
    {
        var id = await Send("""{"id": "A-101"}""");
        Equal("sqs.orders", (await mq.TraceAsync("A-101")).Waiting[0].Resource);
        var search = new TraceSearch { Fields = new Dictionary<string, string> { ["id"] = "A-101" } };
        Equal(id, (await mq.TraceAsync(search)).Events[0].MessageId);
    }

    public async Task Options()
    {
        await Send("elsewhere");
        await using var own = await TestBroker.StartAsync(new()
        {
            Config = File.ReadAllText("guarded.json"),
            Imports = ["template.yaml"],
            Protocols = ["sqs"],
            Strict = false,
            Token = "admin~only-for-this-test",
        });
        Equal(false, own.Ports.ContainsKey("kafka"));
        await own.ExpectNoMessageAsync(new());
        await own.ExpectNoMessageAsync(new("sqs.imported"));
        Equal(true, await StaysAheadAfterReset(own));
        await own.DisposeAsync();
        Equal("The test broker has been stopped.", await own.ReportAsync());
    }

    public Task Strict() => mq.ExpectNoMessageAsync(new("sqs.ordres"));

    public async Task Timeout()
    {
        await Send("other");
        await mq.WaitForMessageAsync(new("sqs.orders") { Text = "wanted", Timeout = TimeSpan.FromMilliseconds(50) });
    }

    public async Task Unexpected()
    {
        await Send("surprise");
        await mq.ExpectNoMessageAsync(new("sqs.orders"));
    }

    public async Task Assertion() => Equal("on purpose", await Send("evidence"));

    public Task Misconfigured() => TestBroker.StartAsync(new() { Config = "conectors: {}" });

    static void Equal(object expected, object actual)
    {
        if (!Equals(expected, actual))
            throw new InvalidOperationException($"Expected {expected}, but got {actual}");
    }

    async Task<string> Send(string body) =>
        (string)(await CallSqs("SendMessage", new { QueueUrl, MessageBody = body }))["MessageId"];

    async Task<JsonArray> Receive() => (await CallSqs("ReceiveMessage", new { QueueUrl }))["Messages"]?.AsArray() ?? [];

    Task<JsonNode> CallSqs(string action, object input)
    {
        var content = new StringContent(JsonSerializer.Serialize(input), null, "application/x-amz-json-1.0");
        content.Headers.Add("X-Amz-Target", $"AmazonSQS.{action}");
        return Post(mq.Env["AWS_ENDPOINT_URL"], content);
    }

    Task<JsonNode> Admin(string route, object input) =>
        Post($"{mq.Env["POLYMQ_API"]}/api/v1/{route}", JsonContent.Create(input));

    static async Task<JsonNode> Post(string url, HttpContent content)
    {
        using var response = await Http.PostAsync(url, content);
        var text = await response.Content.ReadAsStringAsync();
        if (!response.IsSuccessStatusCode)
            throw new HttpRequestException(text);
        return text == "" ? null : JsonNode.Parse(text);
    }
}
