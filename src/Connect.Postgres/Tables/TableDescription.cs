using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>A table's definition, with its replica identity and its relatives, which decide how it streams.</summary>
/// <param name="Definition">Its columns have what events need, and it has no parts.</param>
/// <param name="Kind">relkind: r table, p partitioned table.</param>
internal sealed record TableDescription(uint Oid, TableDefinition Definition, char Kind, char ReplicaIdentity)
    : IRuleTable
{
    /// <summary>A table without columns.</summary>
    public TableDescription(uint oid, string schema, string name, char kind, char replicaIdentity)
        : this(oid, new TableDefinition(schema, name, [], []), kind, replicaIdentity)
    {
    }

    public string Schema => Definition.Schema;

    public string Name => Definition.Name;

    public IReadOnlyList<ColumnDefinition> Columns
    {
        get => Definition.Columns;
        init => Definition = Definition with { Columns = value };
    }

    /// <summary>By column, the LSN from which its default is certain. Earlier commits may predate it.</summary>
    public IReadOnlyDictionary<string, ulong>? DefaultsSince { get; init; }

    /// <summary>Columns of the primary key, or else of the first unique index over NOT NULL columns, in index order.
    /// </summary>
    public IReadOnlyList<string> PrimaryKey
    {
        get => Definition.Key;
        init => Definition = Definition with { Key = value };
    }

    /// <summary>The partitioned tables that it is a part of.</summary>
    public IReadOnlyList<uint> Ancestors { get; init; } = [];

    public bool IsPartition => Ancestors.Count > 0;

    /// <summary>Its partitioned ancestors or INHERITS parents at all levels, nearest first.</summary>
    public IReadOnlyList<ParentTable> Lineage { get; init; } = [];

    /// <summary>The transaction that attached it to its parent.</summary>
    public uint AttachedBy { get; init; }

    /// <summary>schema.table of its partitioned ancestors or INHERITS parents at all levels, nearest first.</summary>
    public IReadOnlyList<string> Parents
    {
        get => Definition.Ancestors ?? [];
        init => Definition = Definition with { Ancestors = value };
    }

    /// <summary>The partitions at all levels of a partitioned table, with their keys but without columns.</summary>
    public IReadOnlyList<TableDescription> Partitions { get; init; } = [];

    /// <summary>The names by which a rule can select the table: its own, then those of its parents.</summary>
    public IEnumerable<string> RuleNames => Parents.Prepend(FullName);

    /// <summary>Other names of the same table, under which a rule that hides a column holds too.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>By attnum, the full names under which rules hid its columns before it left its parents.</summary>
    public ILookup<int, string>? HiddenAs { get; init; }

    public bool IsUnlogged { get; init; }

    /// <summary>The extension or provider that the table belongs to; null for a user's table.</summary>
    public string? Keeper { get; init; }

    /// <summary>The table or those of its partitions that would refuse UPDATE and DELETE once published.</summary>
    public IEnumerable<TableDescription> WithoutIdentity =>
        Partitions.Where(partition => partition.Kind == 'r').Prepend(this).Where(table => !table.HasUsableIdentity);

    public bool HasPrimaryKey { get; init; }

    /// <summary>The primary key is DEFERRABLE. Two rows may share it for a moment, so it does not count as a key.
    /// </summary>
    public bool HasDeferrableKey { get; init; }

    /// <summary>The indexes that REPLICA IDENTITY USING INDEX accepts.</summary>
    public IReadOnlyList<(string Name, string[] Columns)> IdentityCandidates { get; init; } = [];

    /// <summary>Columns of the index of REPLICA IDENTITY USING INDEX.</summary>
    public IReadOnlyList<string> IdentityIndex { get; init; } = [];

    public string FullName => Definition.FullName;

    public string QuotedName => $"{PostgresEndpoint.Quoted(Schema)}.{PostgresEndpoint.Quoted(Name)}";

    /// <summary>Whether the server can describe the old row of an UPDATE or DELETE of the table once published.
    /// </summary>
    public bool HasUsableIdentity => ReplicaIdentity switch
    {
        'f' => !Columns.Any(c => c.IsVirtual),
        'i' => IdentityIndex.Count > 0,
        'd' => HasPrimaryKey,
        _ => false,
    };

    /// <summary>Whether its old row has generated columns, which PostgreSQL 18 then requires to be published.</summary>
    public bool NeedsGeneratedColumns =>
        Columns.Any(c => c.Generated is not null && (ReplicaIdentity == 'f' || KeyColumns.Contains(c.Name)));

    /// <summary>
    /// The columns of the record key. The old row that the server sends must contain them, so the index of REPLICA
    /// IDENTITY USING INDEX takes precedence over the primary key.
    /// </summary>
    public IReadOnlyList<string> KeyColumns => ReplicaIdentity == 'i' ? IdentityIndex : PrimaryKey;

    public string NameUnder(TopicNaming naming) => naming.NameOf(Schema, Name);

    /// <summary>A renamed table keeps its OID, and a table that was created again keeps its name.</summary>
    public bool IsSameAs(IRuleTable other) =>
        other is TableDescription table && (Oid == table.Oid || (Schema == table.Schema && Name == table.Name));

    /// <summary>The table with the name that it has in the stream.</summary>
    public TableDescription NamedAs(Relation relation) =>
        this with { Definition = Definition with { Schema = relation.Schema, Name = relation.Name } };

    /// <summary>The table with the replica identity that it has in the stream.</summary>
    public TableDescription As(Relation relation)
    {
        List<string> marked =
            [.. relation.Columns.Where(c => c.InIdentity && relation.ReplicaIdentity != 'f').Select(c => c.Name)];
        return this with
        {
            ReplicaIdentity = relation.ReplicaIdentity,
            HasPrimaryKey = marked.Count > 0,
            PrimaryKey = marked,
            IdentityIndex = marked,
        };
    }
}

internal readonly record struct ParentTable(uint Oid, string Schema, string Name)
{
    public string FullName => $"{Schema}.{Name}";
}
