using System.Collections;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Portable;

/// <summary>Runs other tests a second time, in a test program whose servers have the portable back end.</summary>
public sealed class SuiteTests
{
    [Theory]
    [InlineData("Clients", "Conformance.ConformanceTests.*")]
    [InlineData("Integration", "Kafka.BackToKafkaTests.*")]
    public Task ItIsLikeKafka(string suite, string tests)
    {
        Peers.Program("kafka-broker");
        return RunAsync(suite, tests);
    }

    [Theory]
    [InlineData("Faults.KillTests.*")]
    [InlineData("Faults.StorageErrorTests.*")]
    public Task ItSurvivesFaults(string tests)
    {
        SystemPrograms.Require("strace");
        return RunAsync("Integration", tests);
    }

    [Theory]
    [InlineData("Pipelines.ReplicateTests.APostgresCopy*")]
    [InlineData("Pipelines.RelationalTargetTests.AKilledCopy*")]
    [InlineData("Pipelines.OneCaptureTests.TheThreeCommands*")]
    public Task ItRunsPipelines(string tests)
    {
        PrivatePostgres.Require();
        return RunAsync("Integration", tests);
    }

    private static async Task RunAsync(string suite, string tests)
    {
        var variables = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(variable => $"{variable.Key}={variable.Value}");
        var program = Checkout.File("tests", suite, "bin", "Release", "net11.0", $"Millrace.{suite}");
        await using var run = ChildProcess.Start("env",
        [
            .. variables.Where(variable => variable.Split('_')[0] is "MILLRACE" or "KAFKA"),
            "MILLRACE_IO_BACKEND=portable", program, "-noLogo", "-noColor", "-failSkips",
            "-method", $"Millrace.{suite}.{tests}",
        ]);

        var output = await run.Output.ReadToEndAsync(TestContext.Current.CancellationToken);

        Assert.True(await run.Exit(TestContext.Current.CancellationToken) == 0, output + run.Errors);
        Assert.Matches("Total: [1-9]", output);
    }
}
