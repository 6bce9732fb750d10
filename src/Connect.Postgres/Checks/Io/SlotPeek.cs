using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Decodes what an idle slot holds without consuming it, to see whether the stream would fail.</summary>
internal static class SlotPeek
{
    private const string Sql = """
        SELECT count(*) FROM pg_logical_slot_peek_binary_changes(
            $1::name, NULL, 100000, 'proto_version', '1', 'publication_names', $2)
        """;

    /// <summary>Whether the slot has a change that was made while the publication did not exist.</summary>
    public static async Task<bool> LacksPublicationAsync(
        NpgsqlConnection sql, ConnectorConfig config, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(Sql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = config[PostgresProperties.SlotName] });
        command.Parameters.Add(
            new NpgsqlParameter { Value = PostgresEndpoint.Quoted(config[PostgresProperties.PublicationName]) });
        try
        {
            await command.ExecuteNonQueryAsync(cancellation);
            return false;
        }
        catch (PostgresException e) when (e.SqlState == "42704")
        {
            return true;
        }
    }
}
