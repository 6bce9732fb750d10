using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Samples;

public sealed class AspireTests
{
    [Fact]
    public async Task TheSamplePassesItsTestsAndLeavesNothingBehind()
    {
        var aspire = TestServers.Require("aspire", "bin");
        await using var postgres = await PrivatePostgres.StartAsync();
        await postgres.SqlAsync("postgres", File.ReadAllText(Checkout.File("samples", "aspire", "schema.sql")));
        var temporary = Directory.CreateTempSubdirectory("millrace-");
        var programs = $"{aspire}:{Path.GetDirectoryName(MillraceServer.Program)}";
        await using var tests = ChildProcess.Start("env",
            $"PATH={programs}:{Environment.GetEnvironmentVariable("PATH")}", $"TMPDIR={temporary}",
            $"ConnectionStrings__shop={postgres.ConnectionString()}",
            "ASPIRE_CLI_TELEMETRY_OPTOUT=true", "ASPIRE_VERSION_CHECK_DISABLED=true",
            "dotnet", "run", "--disable-build-servers", "--project", Checkout.File("samples", "aspire", "Tests"));

        var output = await tests.Output.ReadToEndAsync(TestContext.Current.CancellationToken);

        Assert.True(await tests.Exit(TestContext.Current.CancellationToken) == 0, output + tests.Errors);
        Assert.Contains("Total: 2, Errors: 0, Failed: 0, Skipped: 0", output);
        Assert.Equal(0, await postgres.ScalarAsync<long>("postgres", "SELECT count(*) FROM pg_replication_slots"));
        Assert.Empty(temporary.GetDirectories("millrace-aspire-*"));
        temporary.Delete(recursive: true);
    }
}
