using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Millrace.Aspire;
using Npgsql;
using Xunit;

public sealed class AppHostTests
{
    [Fact(Timeout = 180_000)]
    public async Task AChangeInTheDatabaseReachesTheService()
    {
        var cancellation = TestContext.Current.CancellationToken;
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(cancellation);
        var events = builder.Resources.OfType<MillraceResource>().Single();
        await using var app = await builder.BuildAsync(cancellation);
        await app.StartAsync(cancellation);
        await app.ResourceNotifications.WaitForResourceHealthyAsync("shipping", cancellation);

        await using var shop = NpgsqlDataSource.Create((await app.GetConnectionStringAsync("shop", cancellation))!);
        await shop.CreateCommand("UPDATE orders SET status = 'paid' WHERE id = 1").ExecuteNonQueryAsync(cancellation);

        using var shipping = app.CreateHttpClient("shipping");
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (await StatusOfOrder(1) != "paid")
            await pace.WaitForNextTickAsync(cancellation);
        await using var sql = NpgsqlDataSource.Create((await events.SqlConnectionString.GetValueAsync(cancellation))!);
        Assert.Equal(1, await sql.CreateCommand("SELECT 1").ExecuteScalarAsync(cancellation));

        async Task<string?> StatusOfOrder(int id) =>
            (await shipping.GetFromJsonAsync<Dictionary<int, string>>("/", cancellation))!.GetValueOrDefault(id);
    }

    [Fact]
    public void AStreamedContainerLogsItsChanges()
    {
        var builder = DistributedApplication.CreateBuilder();
        var postgres = builder.AddPostgres("postgres");

        builder.AddMillrace("events", dataDirectory: "data").WithStream(postgres.AddDatabase("shop"));

        var arguments = new List<object>();
        foreach (var annotation in postgres.Resource.Annotations.OfType<CommandLineArgsCallbackAnnotation>())
            annotation.Callback(new CommandLineArgsCallbackContext(arguments));
        Assert.Equal(["-c", "wal_level=logical"], arguments);
    }
}
