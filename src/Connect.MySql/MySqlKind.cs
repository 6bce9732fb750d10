using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Standard;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Checks;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Events;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.Runtime;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.MySql;

/// <summary>
/// Debezium's MySQL or MariaDB connector. They differ only in the names in their events: either reads both products.
/// </summary>
/// <param name="product">MySQL or MariaDB.</param>
internal sealed class MySqlKind(string product, string connectorClass) : StandardKind
{
    private readonly string _name = product.ToLowerInvariant();

    public override string Product => product;

    public override SourceProperties Properties { get; } =
        MySqlProperties.Of(product.ToLowerInvariant(), connectorClass);

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        ServerList.Of(config).Select(it => it.IsSocket ? "localhost" : it.Host);

    public override LogPosition ParsePosition(JsonObject offset) => BinlogPosition.Parse(offset);

    public override SourceBlock NewSourceBlock(ConnectorConfig config, LogPosition at) =>
        new BinlogSource(config, _name) { Origin = new(((BinlogPosition)at).File, ((BinlogPosition)at).Offset) };

    public override IEnumerable<TableDefinition> DefinitionsIn(string state) =>
        SchemaHistory.Parse(JsonNode.Parse(state, null, CaptureOffset.Deep)?["source"])?.Tables
            .Select(TableCreations.NamesOf) ?? [];

    public override IEnumerable<string> AliasesOf(TableDefinition table) => TableCreations.AliasesOf(table);

    /// <summary>The servers of a list share one budget.</summary>
    public override SourceLoad? LoadOf(ConnectorConfig config)
    {
        var endpoint = ServerList.Of(config)[0];
        return SessionBudget.Of(endpoint)?.LoadOf(endpoint);
    }

    public override async Task<ISourceDatabase> OpenAsync(SourceContext context, CancellationToken cancellation)
    {
        var server = await Server.OpenAsync(context, cancellation);
        context.Tables.IgnoresCase = server.Setting("lower_case_table_names") != "0";
        return new MySqlDatabase(server, _name);
    }

    public override ConnectorException? Explain(Exception error, ConnectorConfig config)
    {
        if (error is not MySqlServerException server || IsRetriable(error))
            return null;
        var remedy = server.Code switch
        {
            1045 or 1698 or 1130 => "correct the login (a connector's database.user and database.password), "
                + "or create the user for this host",
            1820 or 1862 or 3118 or 4151 => "unlock the account, or give it a new password",
            3159 => "set database.ssl.mode=required",
            1044 or 1142 or 1143 or 1227 => "GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "
                + $"the user {config[MySqlProperties.User]}",
            _ when HasSameId(server) => "give each connector and replica its own database.server.id, or remove it",
            _ when Gaps.Of(server) is { Name: "gtid_mode_changed" } =>
                "set gtid_mode to ON_PERMISSIVE or OFF_PERMISSIVE until the connector has read these transactions",
            Gaps.CannotSendBinlog => "check the binlog with mysqlbinlog; if it is damaged, delete the connector's "
                + "offsets to take a new snapshot",
            _ => $"see {product}'s documentation of error {server.Code}",
        };
        return new ConnectorException($"{product} reports error {server.Code}: {server.Message}", remedy, error);
    }

    /// <summary>
    /// Shutdowns, killed sessions, limits and lock conflicts pass. So does a binlog that is purged while it is read:
    /// the next start reports the gap.
    /// </summary>
    public override bool IsRetriable(Exception error) => error is MySqlServerException server
        ? TransientErrors.OfMySql(server.Code, server.Message)
            || (server.Code == Gaps.CannotSendBinlog && IsPurge(server.Message))
        : base.IsRetriable(error);

    private static bool HasSameId(MySqlServerException error) =>
        error.Code == 4052 || error.Message.Contains("same server_uuid", StringComparison.Ordinal);

    private static bool IsPurge(string message) =>
        new[] { "purged", "could not find next log", "could not find first log", "could not open log" }
            .Any(text => message.Contains(text, StringComparison.OrdinalIgnoreCase));
}
