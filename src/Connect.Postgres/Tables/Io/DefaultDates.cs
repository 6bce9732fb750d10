using Millrace.Connect.Postgres.Sessions;
using Npgsql;

namespace Millrace.Connect.Postgres.Tables.Io;

/// <summary>
/// Tracks the LSN from which each column certainly has its default, which the stream does not report. A default older
/// than the slot's catalog_xmin applies to everything that the slot can send. Any other applies to transactions that
/// commit after it was first seen, because ALTER TABLE waits for writers. Owned by the streaming task.
/// </summary>
internal sealed class DefaultDates(NpgsqlConnection sql, string slot)
{
    private const string Sql = """
        SELECT d.adrelid, a.attname::text, d.oid, (least(age(d.xmin), age(a.xmin))
            > (SELECT age(catalog_xmin) FROM pg_replication_slots WHERE slot_name = $1)) IS TRUE
        FROM pg_attrdef d JOIN pg_attribute a ON a.attrelid = d.adrelid AND a.attnum = d.adnum
        WHERE d.adrelid = ANY ($2::oid[])
        """;

    private readonly Dictionary<(uint Table, string Column), (uint Default, Lsn Since)> _known = [];

    /// <summary>Records the tables' current defaults.</summary>
    public async Task LookAsync(IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        var found = new List<((uint, string) Column, uint Default, bool IsOld)>();
        await using (var command = new NpgsqlCommand(Sql, sql))
        {
            command.Parameters.Add(new NpgsqlParameter { Value = slot });
            command.Parameters.Add(new NpgsqlParameter { Value = tables.Select(t => (long)t.Oid).ToArray() });
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            while (await reader.ReadAsync(cancellation))
                found.Add(((reader.GetFieldValue<uint>(0), reader.GetString(1)), reader.GetFieldValue<uint>(2),
                    reader.GetBoolean(3)));
        }
        found.RemoveAll(f => _known.GetValueOrDefault(f.Column).Default == f.Default);
        var now = found.Count == 0 ? default : await new Catalog(sql).EndAsync(cancellation);
        foreach (var (column, identity, isOld) in found)
            _known[column] = (identity, isOld ? default : now);
    }

    /// <summary>
    /// Returns a table that was just read from the catalog, with the LSN from which each default applies.
    /// </summary>
    public async Task<TableDescription> DatedAsync(TableDescription table, CancellationToken cancellation)
    {
        var names = table.Columns.Where(column => column.Default is not null).Select(column => column.Name).ToList();
        if (names.Count == 0)
            return table;
        await LookAsync([table], cancellation);
        return table with { DefaultsSince = names.ToDictionary(name => name, Since) };

        ulong Since(string column) =>
            _known.TryGetValue((table.Oid, column), out var known) ? known.Since.Value : ulong.MaxValue;
    }
}
