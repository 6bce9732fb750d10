namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A release's pipelines with journals continue from each of the <see cref="ShopStates"/>.</summary>
public sealed class RecordedStateTests
{
    [Fact]
    public Task PipelinesFromPostgresContinue() => ContinueAsync("postgresql");

    [Fact]
    public Task PipelinesFromMySqlContinue() => ContinueAsync("mysql");

    [Fact]
    public Task PipelinesFromMariaDbContinue() => ContinueAsync("mariadb");

    [Fact]
    public Task PipelinesFromMongoDbContinue() => ContinueAsync("mongodb");

    private static async Task ContinueAsync(string product)
    {
        using var recording = await Recording.OpenAsync(format: 4, product, empty => RecordAsync(empty, product));
        await using var shops = Shops.Of(product, format: 4);
        foreach (var database in shops.Servers)
            await database.StartFromAsync(recording);
        ProvideDumpProgram(recording, shops);
        await using var server = await recording.StartServerAsync();
        await new ShopStates(server, shops).ContinueAsync();
    }

    private static async Task RecordAsync(Recording recording, string product)
    {
        await using var shops = Shops.Of(product, format: 4);
        foreach (var database in shops.Servers)
            await database.StartEmptyAsync();
        ProvideDumpProgram(recording, shops);
        await using var server = await recording.StartServerAsync();
        await new ShopStates(server, shops).RecordAsync();
        foreach (var database in shops.Servers)
            await database.SaveAsync(recording);
    }

    /// <summary>Triggers are copied with pg_dump, and the distribution's may be too old for this server.</summary>
    private static void ProvideDumpProgram(Recording recording, Shops shops)
    {
        if (shops.Source is RecordedPostgres postgres)
            recording.Variables.Add($"MILLRACE_PG_DUMP={postgres.DumpProgram}");
    }
}
