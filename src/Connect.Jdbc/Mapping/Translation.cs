using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>Turns definitions into those of another product. Columns keep their ids. Single use.</summary>
internal sealed partial class Translation
{
    /// <summary>The characters that MySQL indexes of a long column.</summary>
    private const int MaxPrefix = 191;

    private readonly SqlDialect _dialect;
    private readonly Func<string, string, TableName> _nameOf;
    private readonly Dictionary<string, TableDefinition> _tables;
    private readonly Dictionary<Place, string> _types = [];
    private readonly HashSet<string> _taken;

    /// <param name="creations">All tables that foreign keys may join.</param>
    /// <param name="nameOf">Gives the target's name for a schema and table of the source.</param>
    /// <param name="taken">The names that no new index or constraint can have in the target.</param>
    public Translation(SqlDialect dialect, IReadOnlyList<Migration> creations, Func<string, string, TableName> nameOf,
        IEnumerable<string> taken)
    {
        (_dialect, _nameOf, _taken) = (dialect, nameOf, new(taken, StringComparer.OrdinalIgnoreCase));
        _tables = creations.ToDictionary(it => it.Table.FullName, it => it.Table);
        foreach (var creation in creations)
        {
            _taken.UnionWith([NameOf(creation.Table).Name, $"{NameOf(creation.Table).Name}_pkey"]);
            foreach (var (column, mapped) in CopiedColumns.Of(creation, dialect))
                _types[new(creation.Table.FullName, column.Name)] = mapped?.Type ?? column.Type;
        }
        if (!IsPostgres)
            AlignIntegers();
    }

    /// <summary>The defaults, indexes and constraints that the target does not get.</summary>
    public List<Gap> Gaps { get; } = [];

    /// <summary>The target's; null if texts are to be equal only if their characters are.</summary>
    public Collations? Collations { get; init; }

    private bool IsPostgres => _dialect.Product == TypeMapping.Postgres;

    /// <summary>The result may have no part for its key.</summary>
    public TableDefinition Of(Migration creation)
    {
        var (table, name) = (creation.Table, NameOf(creation.Table));
        List<ColumnDefinition> columns = [.. table.Columns.Where(column => TypeOf(table, column.Name) is not null)
            .Select(column => ColumnOf(creation.Product, table, column))];
        var parts = columns.Where(column => column.IsCounted).SelectMany(column => Counter(table, column)).ToList();
        foreach (var part in PartsOf(table))
        {
            // Only MySQL and MariaDB share a key on a prefix.
            if (ReferenceEquals(part, table.KeyPart) && !(IsWithinMySql(table) && SharedIndexOf(table, part) != null))
                continue;
            if (PartOf(table, part) is { } translated)
                parts.Add(translated);
            else
                Gaps.Add(new Gap(KindOf(part), table.FullName, part.BareName, part.Sql));
        }
        return new TableDefinition(name.Schema ?? "", name.Name, columns, table.Key)
        {
            Parts = parts,
            Options = IsPostgres ? null : OptionsOf(table),
        };
    }

    private static IEnumerable<(Place Own, Place Parent)> Ends(TableDefinition table, PartDefinition part) =>
        part.Parent is not { } parent ? [] : table.NamesOf(part.Columns).Zip(
            parent.Columns, (own, other) => (new Place(table.FullName, own), new Place(parent.FullName, other)));

    private bool IsWithinMySql(TableDefinition table) => !IsPostgres && table.Options is not null;

    private TableName NameOf(TableDefinition table) => _nameOf(table.Schema, table.Name);

    private DataType? TypeOf(TableDefinition table, string column) => TypeOf(new Place(table.FullName, column));

    private DataType? TypeOf(Place column) => _types.TryGetValue(column, out var type) ? _dialect.Parse(type) : null;

    private int? IntegerBits(Place column) => TypeOf(column) is { Kind: LogicalKind.Integer } type ? type.Bits : null;

    private string Quote(IEnumerable<string> columns) => string.Join(", ", columns.Select(_dialect.Quote));

    /// <summary>PostgreSQL lets a smallint refer to an integer, and MySQL needs one type for both.</summary>
    private void AlignIntegers()
    {
        var ends = _tables.Values.SelectMany(table => table.AllParts.SelectMany(part => Ends(table, part))).ToList();
        List<(Place One, Place Other)> pairs = [.. ends, .. ends.Select(pair => (pair.Parent, pair.Own))];
        while (pairs.Find(pair => IntegerBits(pair.One) < IntegerBits(pair.Other)) is ({ } narrow, { } wide))
            _types[narrow] = _types[wide];
    }

    private IEnumerable<PartDefinition> Counter(TableDefinition table, ColumnDefinition column)
    {
        var (name, quoted) = (NameOf(table), _dialect.Quote(column.Name));
        var alter = $"ALTER TABLE {_dialect.Quote(name)} ALTER COLUMN {quoted}";
        var part = new PartDefinition("counter", "INDEX", quoted, "") { Columns = [column.Id], IsPlain = true };

        // AUTO_INCREMENT needs an index that begins with its column.
        var isIndexed = table.KeyIds.FirstOrDefault() == column.Id || (IsWithinMySql(table)
            && table.AllParts.Any(it => it is { Kind: "INDEX", Columns: [var first, ..] } && first == column.Id));
        if (!IsPostgres)
            return isIndexed ? [] : [IndexOf(table, part with { Role = PartRole.Index })!];
        if (_dialect.Parse(column.Type).Kind == LogicalKind.Integer)
            return [As("IDENTITY", PartRole.Identity, $"{alter} ADD GENERATED BY DEFAULT AS IDENTITY")];

        // An unsigned bigint becomes a numeric, which cannot be an identity column.
        var sequence = _dialect.Quote(name with { Name = Unique(table, $"{name.Name}_{column.Name}_seq") });
        return [As("SEQUENCE", PartRole.Sequence, $"CREATE SEQUENCE {sequence} OWNED BY {_dialect.Quote(name)}."
            + $"{quoted}; {alter} SET DEFAULT nextval({_dialect.Literal(sequence)})")];

        PartDefinition As(string kind, PartRole role, string sql) => part with { Kind = kind, Role = role, Sql = sql };
    }

    /// <summary>Translates a plain index; null if the target cannot index one of its columns.</summary>
    private PartDefinition? IndexOf(TableDefinition table, PartDefinition index)
    {
        var names = table.NamesOf(index.Columns);
        var columns = names.ConvertAll(Indexed);
        if (columns.Contains(null))
            return null;
        var (name, list) = (_dialect.Quote(Unique(table, index.BareName)), string.Join(", ", columns));
        var unique = index.IsUnique ? "UNIQUE " : "";
        return index with
        {
            Kind = "INDEX",
            Name = name,
            Role = index.IsUnique ? PartRole.Unique : PartRole.Index,
            Sql = IsPostgres ? $"CREATE {unique}INDEX {name} ON {_dialect.Quote(NameOf(table))} ({list})"
                : $"{unique}KEY {name} ({list})",
        };

        string? Indexed(string column)
        {
            var (quoted, share) = (_dialect.Quote(column), TypeMapping.MaxKeyLength / names.Count);
            if (TypeOf(table, column) is not { } type)
                return null;
            var mayBeLong = !IsPostgres && type.Kind is LogicalKind.String or LogicalKind.Bytes or LogicalKind.Json;
            if (!mayBeLong || type.Length <= share || (index.IsUnique && type.Length is not null))
                return quoted;
            return index.IsUnique || type.Kind == LogicalKind.Json ? null : $"{quoted}({Math.Min(share, MaxPrefix)})";
        }
    }

    /// <summary>MySQL also lets a foreign key refer to the first columns of any index, which others do not.</summary>
    private PartDefinition? ForeignKeyOf(TableDefinition table, PartDefinition part, ReferencedKey key)
    {
        if (!_tables.TryGetValue(key.FullName, out var parent) || !Ends(table, part).All(CanJoin)
            || !parent.AllParts.Any(it => it.IsUnique && parent.NamesOf(it.Columns).SequenceEqual(key.Columns)))
            return null;
        var name = _dialect.Quote(Unique(table, part.BareName));
        var clause = $"CONSTRAINT {name} FOREIGN KEY ({Quote(table.NamesOf(part.Columns))}) REFERENCES "
            + $"{_dialect.Quote(NameOf(parent))} ({Quote(key.Columns)}) {key.Actions}".TrimEnd();
        return part with
        {
            Name = name,
            Sql = IsPostgres ? $"ALTER TABLE {_dialect.Quote(NameOf(table))} ADD {clause}" : clause,
        };
    }

    private bool CanJoin((Place Own, Place Parent) ends) => TypeOf(ends.Own) is { } own
        && TypeOf(ends.Parent) is { } parent && own.Kind == parent.Kind && (IsPostgres || own.Label == parent.Label
            || own.Kind is LogicalKind.String or LogicalKind.Bytes or LogicalKind.Integer);

    /// <summary>The names of indexes are unique in PostgreSQL's schema, those of foreign keys in MySQL's database.
    /// </summary>
    private string Unique(TableDefinition table, string given)
    {
        var stem = $"{NameOf(table).Name}_{given}";
        return Enumerable.Range(2, int.MaxValue - 2).Select(n => Relocation.Cut(stem, $"_{n}"))
            .Prepend(Relocation.Cut(stem, "")).Prepend(Relocation.Cut(given, "")).First(_taken.Add);
    }

    private sealed record Place(string Table, string Column);
}
