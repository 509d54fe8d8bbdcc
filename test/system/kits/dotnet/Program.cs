// Stands in for a test framework, so that the scenarios need no package from NuGet.
using System.Diagnostics;
using System.Text;
using Polymq.Testing;

if (args is ["killed"])
{
    try
    {
        await TestBroker.StartAsync(new() { ConfigFile = Environment.GetEnvironmentVariable("KILLED_CONFIG") });
        Console.WriteLine("The broker is running");
    }
    catch (PolymqException error)
    {
        Console.WriteLine(error.Message);
    }
    Process.GetCurrentProcess().Kill();
}

if (args is ["kept"])
{
    await using var mq = await TestBroker.StartAsync(
        new() { ConfigFile = "own-host.yaml", Protocols = ["sqs"], StandardPorts = true });
    await mq.WaitForMessageAsync(new("sqs.orders") { Timeout = TimeSpan.Zero });
}

var tests = typeof(Scenarios).GetMethods().Where(method => method.ReturnType == typeof(Task));
await Parallel.ForEachAsync(tests, async (test, _) =>
{
    var output = new StringWriter();
    var outcome = "passed";
    try
    {
        await using var mq = await TestBroker.StartAsync(new() { ConfigFile = "polymq.yaml", Output = output.WriteLine });
        await (Task)test.Invoke(new Scenarios(mq), null);
    }
    catch (Exception error)
    {
        outcome = "failed";
        output.WriteLine(error);
    }
    Console.WriteLine($"RESULT {test.Name} {outcome} {Convert.ToBase64String(Encoding.UTF8.GetBytes(output.ToString()))}");
});
