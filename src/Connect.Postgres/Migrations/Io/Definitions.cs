using System.Data;
using System.Globalization;
using Millrace.Connect.Migrations;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Schemas.Tables;
using Npgsql;
using NpgsqlTypes;

namespace Millrace.Connect.Postgres.Migrations.Io;

/// <summary>Reads tables' definitions as statements for another database. Uses one ordinary connection.</summary>
internal sealed class Definitions(NpgsqlConnection sql, TableFilter filter)
{
    /// <summary>With only pg_catalog in the search path, every name has its schema.</summary>
    private const string Session = "SET LOCAL search_path = pg_catalog; SET LOCAL DateStyle = ISO; "
        + "SET LOCAL jit = off; SET LOCAL IntervalStyle = postgres; SET LOCAL extra_float_digits = 3";

    /// <summary>
    /// Runs reads on one snapshot, which the methods that return SQL need. The server's functions that print DDL see
    /// the latest catalog instead, so for an object that was just dropped they return NULL or fail.
    /// </summary>
    /// <exception cref="IOException">Such a function has failed, and the next attempt will not meet it.</exception>
    public async Task<T> InTransactionAsync<T>(Func<Task<T>> read, CancellationToken cancellation)
    {
        await using var transaction = await sql.BeginTransactionAsync(IsolationLevel.RepeatableRead, cancellation);
        await QueryAsync(Session, cancellation);
        try
        {
            var result = await read();
            await transaction.CommitAsync(cancellation);
            return result;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InternalError)
        {
            throw new IOException($"the catalog changed while it was read: {e.MessageText}");
        }
    }

    /// <summary>The tables that the connector chooses, of all or of the given ones, without columns.</summary>
    public async Task<IReadOnlyList<TableDescription>> CapturedAsync(uint[]? oids, CancellationToken cancellation) =>
        filter.Captured(await new Catalog(sql).NamesAsync(oids, cancellation));

    /// <summary>Those of the tables that the user may read, and so lock.</summary>
    /// <exception cref="ConnectorException">The user may read only columns of one, so its snapshots would wait forever.
    /// </exception>
    public async Task<List<TableDescription>> ReadableAsync(
        List<TableDescription> tables, CancellationToken cancellation)
    {
        var readable = tables.Count == 0 ? [] : await QueryAsync(
            "SELECT oid, has_table_privilege(oid, 'SELECT'), oid::regclass FROM pg_class WHERE oid = ANY ($1) "
            + "AND has_any_column_privilege(oid, 'SELECT') AND has_schema_privilege(relnamespace, 'USAGE')",
            [tables.Select(table => table.Oid).ToArray()], cancellation);
        if (readable.Find(row => row[1] == "f") is [_, _, var name])
            throw new ConnectorException(
                $"a migration of {name} cannot be followed, because the user may read only single columns of it",
                $"GRANT SELECT ON {name} TO the source's user; and resume");
        return [.. tables.IntersectBy(readable.Select(row => Oid(row[0])), table => table.Oid)];
    }

    public async Task<Dictionary<uint, string>> FingerprintsAsync(uint[] oids, CancellationToken cancellation) =>
        (await QueryAsync(DefinitionQueries.Fingerprints, [oids], cancellation))
            .ToDictionary(row => Oid(row[0]), row => row[1]!);

    /// <summary>Reads the tables that exist. The fingerprints are read first, so they show any DDL meanwhile.</summary>
    public async Task<List<TrackedTable>> TablesAsync(uint[] oids, CancellationToken cancellation)
    {
        var fingerprints = await FingerprintsAsync(oids, cancellation);
        var described = await new Catalog(sql).TablesAsync(oids, cancellation);
        var facts = await ByTableAsync(DefinitionQueries.Tables);
        var columns = await ByTableAsync(DefinitionQueries.Columns);
        var parts = await ByTableAsync(DefinitionQueries.Parts);
        var partitions = await ByTableAsync(DefinitionQueries.Partitions);
        var labels = await ByTableAsync(DefinitionQueries.Labels);
        return
        [
            .. from table in described
               from fact in facts[table.Oid]
               let state = new TableDefinition(
                   table.Schema, table.Name, [.. columns[table.Oid].Select(StateOf)], filter.Keys.Of(table))
               {
                   PartitionKey = fact[2],
                   Parts = PartsOf(parts[table.Oid]),
                   Partitions = PartsOf(partitions[table.Oid]),
                   Labels = [.. labels[table.Oid].Select(row => new EnumLabel(row[1]!, row[2]!, row[3]!))],
               }
               select new TrackedTable(table.Oid, state, [.. columns[table.Oid].Select(TrackedOf)])
               {
                   LastNumber = Number(fact[1]),
                   Files = fact[3],
                   Fingerprint = fingerprints.GetValueOrDefault(table.Oid),
               },
        ];

        async Task<ILookup<uint, string?[]>> ByTableAsync(string query) =>
            (await QueryAsync(query, [oids], cancellation)).ToLookup(row => Oid(row[0]));
    }

    /// <summary>The columns of a Relation message with the names of their types, and without numbers.</summary>
    public async Task<List<ColumnDefinition>> ColumnsAsync(Relation relation, CancellationToken cancellation)
    {
        var types = await QueryAsync(DefinitionQueries.Types,
            [relation.Columns.Select(it => it.TypeOid).ToArray(), relation.Columns.Select(it => it.TypMod).ToArray()],
            cancellation);
        return [.. relation.Columns.Zip(types, (it, type) =>
            new ColumnDefinition(0, it.Name, type[0]!) { BaseType = type[1] })];
    }

    public async Task<PostgresObjects> ObjectsAsync(CancellationToken cancellation) => new(
        await QueryAsync(PostgresQueries.Objects, cancellation), await QueryAsync(PostgresQueries.Needs, cancellation));

    /// <summary>Returns the rows as text.</summary>
    public Task<List<string?[]>> QueryAsync(string query, CancellationToken cancellation) =>
        QueryAsync(query, [], cancellation);

    private async Task<List<string?[]>> QueryAsync(string query, Array[] parameters, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(query, sql) { AllResultTypesAreUnknown = true };
        foreach (var values in parameters)
        {
            var element = values.GetType() == typeof(uint[]) ? NpgsqlDbType.Oid : NpgsqlDbType.Integer;
            command.Parameters.Add(new NpgsqlParameter { NpgsqlDbType = NpgsqlDbType.Array | element, Value = values });
        }
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var rows = new List<string?[]>();
        while (await reader.ReadAsync(cancellation))
            rows.Add([.. Enumerable.Range(0, reader.FieldCount)
                .Select(i => reader.IsDBNull(i) ? null : reader.GetString(i))]);
        return rows;
    }

    private static uint Oid(string? text) => uint.Parse(text!, CultureInfo.InvariantCulture);

    private static int Number(string? text) => int.Parse(text!, CultureInfo.InvariantCulture);

    private static List<PartDefinition> PartsOf(IEnumerable<string?[]> rows) =>
        [.. rows.Select(
            row => new PartDefinition(row[1]!, row[2]!, row[3]!, row[4] ?? "") { File = row.ElementAtOrDefault(5) })];

    private static TrackedColumn TrackedOf(string?[] row) =>
        new(Number(row[1]), Oid(row[5]), Number(row[6]), Oid(row[7]));

    private static ColumnDefinition StateOf(string?[] row) => new(Number(row[1]), row[2]!, row[3]!)
    {
        BaseType = row[4],
        NotNull = row[8] == "t",
        Collation = row[9],
        Default = row[10],
        Generated = row[11],
        IsFilled = row[12] == "t",
        Fill = row[13],
    };
}
