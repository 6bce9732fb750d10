using Millrace.Connect.Postgres;
using Millrace.Integration.Connect.Source;

namespace Millrace.Integration.Connect.Reads;

/// <summary>Steps that the tests of snapshots and of the verification share.</summary>
internal static class ReadScene
{
    /// <summary>Runs incremental snapshots of the tables to their end.</summary>
    public static async Task SnapshotAsync(this CaptureScene scene, ConnectorUnderTest connector, Servers servers,
        params string[] tables)
    {
        await connector.StreamingAsync();
        Assert.Null(await connector.AskAsync("execute-snapshot", tables));
        await connector.LoggedAsync($"incremental snapshot of {tables[^1]}: ");
        await connector.CaughtUpAsync(servers.Postgres, scene.Properties["name"]);
    }

    /// <summary>The lines that cdc verify prints.</summary>
    public static async Task<List<string>> VerifyAsync(this CaptureScene scene, Servers servers, params string[] only)
    {
        var lines = new List<string>();
        var verification = new PostgresVerification(PostgresConfig.Of(scene.Properties), servers.Bootstrap)
        {
            Differs = lines.Add,
        };
        await foreach (var table in verification.RunAsync(only, 2, TestContext.Current.CancellationToken))
            lines.Add($"{table}");
        return lines;
    }

    /// <summary>The values in the topic of a table of schema public.</summary>
    public static List<string> Values(this CaptureScene scene, Servers servers, string table) =>
    [
        .. TopicReader.Read(servers.Bootstrap, [$"{scene.Properties["name"]}.public.{table}"])
            .Select(record => record.Value).OfType<string>(),
    ];
}
