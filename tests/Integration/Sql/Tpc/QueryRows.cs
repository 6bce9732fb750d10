using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Npgsql;

namespace Millrace.Integration.Sql.Tpc;

/// <summary>Reads results from PostgreSQL or from the SQL port, as sorted lines of values that bars separate.</summary>
[SuppressMessage("Security", "CA2100", Justification = "The tests write the statements.")]
internal static partial class QueryRows
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>A fraction loses its trailing zeros, as it does in a group key that has no declared scale.</summary>
    public static async Task<List<string>> ReadAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
        command.CommandTimeout = 0;
        await using var reader = await command.ExecuteReaderAsync(Cancellation);
        var rows = new List<string>();
        while (await reader.ReadAsync(Cancellation))
            rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(TextOf)));
        return [.. rows.Order(StringComparer.Ordinal)];

        string TextOf(int column)
        {
            var text = reader.IsDBNull(column) ? "NULL" : reader.GetString(column);
            return Fraction().IsMatch(text) ? text.TrimEnd('0').TrimEnd('.') : text;
        }
    }

    /// <summary>The statement that makes a query a view. Its columns get names, since a query may repeat one.</summary>
    public static async Task<string> CreateViewAsync(NpgsqlConnection postgres, TpcQuery query)
    {
        await using var command = new NpgsqlCommand(query.Sql, postgres);
        await using var reader = await command.ExecuteReaderAsync(System.Data.CommandBehavior.SchemaOnly, Cancellation);
        var names = Enumerable.Range(1, reader.FieldCount).Select(i => $"c{i}");
        return $"CREATE MATERIALIZED VIEW {query.Name} ({string.Join(", ", names)}) AS {query.Sql}";
    }

    [GeneratedRegex(@"^-?[0-9]+\.[0-9]+$")]
    private static partial Regex Fraction();
}
