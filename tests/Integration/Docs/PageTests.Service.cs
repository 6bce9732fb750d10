using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <content>Services on a stream. They take KafkaJS from the clients' tests.</content>
public sealed partial class PageTests
{
    private const string LocalServers = $"export PGHOST=127.0.0.1 PGPORT=5432 PGUSER=postgres MILLRACE_HTTP_URL={Http}";

    [Fact]
    public Task StartQueue() => Follow("start/queue", [], server: AsAfterUp);

    [Fact]
    public Task OperateQueues() => Follow("operate/queues", [], server: AsAfterUp);

    [Fact]
    public Task TheSampleServicesChargeTheOrders() => FollowWithPostgres("../samples/service/README",
        replacements: new()
        {
            ["dotnet pack"] = PackWhatIsBuilt,
            ["~/millrace"] = Checkout.Root,
        }, before: $"{LocalServers}\n{PrivatePackages()}", server: "");

    private static string LinkNodeModules()
    {
        SystemPrograms.RequireNode();
        return $"rm -rf node_modules && ln -s {Checkout.File("tests", "Clients", "js", "node_modules")} .";
    }
}
