using Npgsql;
using NpgsqlTypes;

namespace Millrace.Connect.Postgres.Io;

/// <summary>Reads which tables are partitions or INHERITS children of which. It takes no lock on them.</summary>
internal static class Inheritance
{
    private const string ParentsSql = """
        WITH RECURSIVE up(child, parent, depth) AS (
            SELECT inhrelid, inhparent, 1 FROM pg_inherits WHERE inhrelid = ANY ($1)
            UNION SELECT up.child, i.inhparent, up.depth + 1 FROM up JOIN pg_inherits i ON i.inhrelid = up.parent)
        SELECT up.child, n.nspname || '.' || c.relname
        FROM up JOIN pg_class c ON c.oid = up.parent JOIN pg_namespace n ON n.oid = c.relnamespace
        ORDER BY up.depth, up.parent
        """;

    private const string DescendantsSql = """
        WITH RECURSIVE down(child) AS (
            SELECT inhrelid FROM pg_inherits WHERE inhparent = ANY ($1)
            UNION SELECT i.inhrelid FROM down JOIN pg_inherits i ON i.inhparent = down.child)
        SELECT ARRAY(SELECT child FROM down)
        """;

    /// <summary>The names of each table's parents at all levels, nearest first.</summary>
    public static async Task<ILookup<uint, string>> ParentsAsync(
        NpgsqlConnection sql, uint[] tables, CancellationToken cancellation)
    {
        var parents = new List<(uint Child, string Parent)>();
        await using var command = Command(sql, ParentsSql, tables);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
            parents.Add((reader.GetFieldValue<uint>(0), reader.GetString(1)));
        return parents.ToLookup(p => p.Child, p => p.Parent);
    }

    /// <summary>The OIDs of the tables' partitions and children at all levels.</summary>
    public static async Task<uint[]> DescendantsAsync(
        NpgsqlConnection sql, uint[] tables, CancellationToken cancellation)
    {
        await using var command = Command(sql, DescendantsSql, tables);
        return (uint[])(await command.ExecuteScalarAsync(cancellation))!;
    }

    private static NpgsqlCommand Command(NpgsqlConnection sql, string text, uint[] tables) => new(text, sql)
    {
        Parameters = { new NpgsqlParameter { NpgsqlDbType = NpgsqlDbType.Array | NpgsqlDbType.Oid, Value = tables } },
    };
}
