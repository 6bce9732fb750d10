using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Jdbc;

public sealed class PostgresUpsertContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() =>
        new PostgresTarget(await PrivatePostgres.StartAsync(), Delivery.Keyed);
}

public sealed class PostgresInsertContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() =>
        new PostgresTarget(await PrivatePostgres.StartAsync(), Delivery.AppendOnly);
}

public sealed class MySqlUpsertContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() =>
        new MySqlTarget(await PrivateMySql.StartAsync("mysql"), Delivery.Keyed);
}

public sealed class MariaDbInsertContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() =>
        new MySqlTarget(await PrivateMySql.StartAsync("mariadb"), Delivery.AppendOnly);
}
