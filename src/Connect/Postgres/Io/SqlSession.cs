using Millrace.Connect.Config;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Postgres.Io;

/// <summary>Ordinary sessions with the settings that make text values the same everywhere.</summary>
internal static class SqlSession
{
    public static async Task OpenAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        await LogInAsync(connection, cancellation);
        foreach (var (name, value) in PostgresEndpoint.TextSettings)
        {
            await using var command = new NpgsqlCommand($"SET {name} = {PostgresEndpoint.Literal(value)}", connection);
            await command.ExecuteNonQueryAsync(cancellation);
        }
    }

    /// <summary>Opens without those settings; with the password as <see cref="SaslPrep"/> has it, else as it is.
    /// </summary>
    public static async Task LogInAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        var given = connection.ConnectionString;
        var settings = new NpgsqlConnectionStringBuilder(given);
        if (settings.Password is { } password && SaslPrep.Of(password) is var prepared && prepared != password)
        {
            settings.Password = prepared;
            connection.ConnectionString = settings.ConnectionString;
            try
            {
                await connection.OpenAsync(cancellation);
                return;
            }
            catch (PostgresException e) when (e.SqlState is "28P01" or "28000")
            {
                connection.ConnectionString = given;
            }
        }
        await connection.OpenAsync(cancellation);
    }

    /// <summary>Runs the SQL of a property, if it is set; what the server refuses is told and no more.</summary>
    public static async Task TryAsync(NpgsqlConnection connection, ConnectorConfig config, string property,
        Action<Notice> log, CancellationToken cancellation)
    {
        if (config.String(property) is not { Length: > 0 } sql)
            return;
        try
        {
            await using var command = new NpgsqlCommand(sql, connection);
            await command.ExecuteNonQueryAsync(cancellation);
        }
        catch (PostgresException e)
        {
            log($"{property.As("property")} was refused: {e.MessageText.As("e_message_text")}");
        }
    }
}
