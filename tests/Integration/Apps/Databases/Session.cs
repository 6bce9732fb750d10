using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text;
using Npgsql;

namespace Millrace.Integration.Apps.Databases;

/// <summary>What a statement has returned or changed, or why it was refused.</summary>
internal sealed record Effect(List<string?[]> Rows, int Changed, DbException? Error = null)
{
    public override string ToString() => Error is null
        ? $"{Changed} changed, returns [{string.Join("; ", Rows.Select(row => string.Join('|', row)))}]"
        : $"error {Error.SqlState}";
}

/// <summary>A connection that opens when it is needed, and returns values as text.</summary>
internal sealed class Session(DbConnection connection, string setup) : IAsyncDisposable
{
    public async Task<List<string?[]>> QueryAsync(string sql)
    {
        var effect = await TryAsync(sql);
        Assert.True(effect.Error is null, $"{sql}: {effect.Error?.Message}");
        return effect.Rows;
    }

    public async Task<List<string>> LinesAsync(string sql) =>
        [.. (await QueryAsync(sql)).Select(row => string.Join(' ', row))];

    public async Task<Effect> TryAsync(string sql)
    {
        if (connection.State != ConnectionState.Open)
        {
            await connection.OpenAsync();
            await RunAsync(setup);
        }
        try
        {
            return await RunAsync(sql);
        }
        catch (DbException refused)
        {
            return new Effect([], 0, refused);
        }
    }

    /// <summary>Makes the next statement log in again, and so get the database's current settings.</summary>
    public Task CloseAsync() => connection.CloseAsync();

    public ValueTask DisposeAsync() => connection.DisposeAsync();

    private static string? TextOf(object value) => value switch
    {
        DBNull => null,
        byte[] bytes => Encoding.UTF8.GetString(bytes),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };

    private async Task<Effect> RunAsync(string sql)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        if (command is NpgsqlCommand postgres)
            postgres.AllResultTypesAreUnknown = true;
        await using var reader = await command.ExecuteReaderAsync();
        var rows = new List<string?[]>();
        do
        {
            while (await reader.ReadAsync())
                rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue).Select(TextOf)]);
        }
        while (await reader.NextResultAsync());
        return new Effect(rows, Math.Max(reader.RecordsAffected, 0));
    }
}
