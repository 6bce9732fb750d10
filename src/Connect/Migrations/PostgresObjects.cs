using Millrace.Schemas.Tables;

namespace Millrace.Connect.Migrations;

/// <summary>A schema, type, sequence, function, collation or extension that a table's definition names.</summary>
/// <param name="Identity">Its kind and name.</param>
/// <param name="Sql">The statement that creates it.</param>
internal sealed record NeededObject(string Identity, string Sql);

/// <summary>The dependencies in a PostgreSQL database.</summary>
/// <param name="objects">The rows of <see cref="PostgresQueries.Objects"/>.</param>
/// <param name="needs">The rows of <see cref="PostgresQueries.Needs"/>.</param>
internal sealed class PostgresObjects(IEnumerable<string?[]> objects, IEnumerable<string?[]> needs)
{
    private readonly Dictionary<string, string?[]> _objects = objects.ToDictionary(row => row[0]!);
    private readonly ILookup<string, string?[]> _needs = needs.ToLookup(row => row[0]!);

    /// <summary>The statements for all that a table and its partitions need.</summary>
    public List<string> StatementsFor(TableDefinition table) =>
    [
        .. NeededBy((table.Partitions ?? []).Select(it => it.Id).Prepend(table.Id).Select(oid => $"pg_class:{oid}"))
            .Where(it => it.Identity != "schema public").Select(it => it.Sql),
    ];

    /// <summary>Returns each object after those that it needs itself.</summary>
    /// <param name="keys">Tables, as pg_class:OID.</param>
    public List<NeededObject> NeededBy(IEnumerable<string> keys)
    {
        var (needed, seen) = (new List<NeededObject>(), new HashSet<string>());
        foreach (var key in keys)
            Add(key);
        return needed;

        void Add(string key)
        {
            if (!seen.Add(key))
                return;
            if (_needs[key].FirstOrDefault(need => need[2] == "t") is { } extension)
            {
                Add(extension[1]!);
                return;
            }
            foreach (var need in _needs[key])
                Add(need[1]!);
            if (_objects.TryGetValue(key, out var found) && found is [_, { } identity, { } sql])
                needed.Add(new NeededObject(identity, sql.TrimEnd()));
        }
    }
}
