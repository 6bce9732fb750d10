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

    [Theory]
    [InlineData(null)]
    [InlineData("0.7")]
    public Task PipelinesOfFormat5Continue(string? compatibility) => ContinueAsync("mysql", format: 5, compatibility);

    private static async Task ContinueAsync(string product, int format = 4, string? compatibility = null)
    {
        using var recording = await Recording.OpenAsync(format, product, empty => RecordAsync(empty, product, format));
        recording.SetCompatibility(compatibility);
        await using var shops = Shops.Of(product, format);
        foreach (var database in shops.Servers)
            await database.StartFromAsync(recording);
        ProvideDumpProgram(recording, shops);
        await using var server = await recording.StartServerAsync();
        await new ShopStates(server, shops).ContinueAsync();
    }

    private static async Task RecordAsync(Recording recording, string product, int format)
    {
        await using var shops = Shops.Of(product, format);
        foreach (var database in shops.Servers)
            await database.StartEmptyAsync();
        ProvideDumpProgram(recording, shops);
        await using var server = await recording.StartServerAsync();
        await new ShopStates(server, shops).RecordAsync(format);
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
