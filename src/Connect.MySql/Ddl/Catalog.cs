namespace Millrace.Connect.MySql.Ddl;

/// <summary>
/// The definitions of tables at one position of the binlog, advanced by each DDL statement. It holds uncaptured tables
/// too, because online schema-change tools build a table under another name and then rename it. Owned by one task.
/// Invariants:
/// 1. A definition is exact, or it is marked <see cref="DeclaredTable.Unknown"/>; nothing is guessed.
/// 2. A table that is missing does not exist if its database is listed. Otherwise nothing is known about it.
/// </summary>
/// <param name="isTracked">Whether a table is kept. An empty table name stands for the database.</param>
/// <param name="ignoresCase">Whether lower_case_table_names is not 0.</param>
internal sealed class Catalog(Func<TableName, bool> isTracked, bool ignoresCase)
{
    private readonly Dictionary<TableName, DeclaredTable> _tables = [];
    private readonly Dictionary<string, string> _databases = new(StringComparer.Ordinal);

    public IEnumerable<DeclaredTable> Tables => _tables.Values;

    /// <summary>The default character set of each database whose tables are all listed.</summary>
    public IReadOnlyDictionary<string, string> Databases => _databases;

    /// <summary>Whether every tracked database that exists is listed.</summary>
    public bool IsComplete { get; set; }

    /// <summary>Counts the changes.</summary>
    public int Version { get; private set; }

    public bool IsTracked(TableName name) => isTracked(name);

    /// <summary>The name under which a table is kept, equal for all spellings that the server accepts.</summary>
    public TableName KeyOf(TableName name) =>
        ignoresCase ? new(name.Database.ToLowerInvariant(), name.Table.ToLowerInvariant()) : name;

    public DeclaredTable? Find(TableName name) => _tables.GetValueOrDefault(KeyOf(name));

    /// <summary>Whether a table is known not to exist.</summary>
    public bool IsAbsent(TableName name) =>
        isTracked(name) && CharsetOf(name.Database) is not null && Find(name) is null;

    public string? CharsetOf(string database) => _databases.GetValueOrDefault(KeyOf(new(database, "")).Database);

    public void Put(DeclaredTable table)
    {
        if (!isTracked(table.Name))
            return;
        _tables[KeyOf(table.Name)] = table;
        Version++;
    }

    /// <param name="charset">Null removes the database from the list, but keeps its tables.</param>
    public void PutDatabase(string name, string? charset)
    {
        var key = KeyOf(new TableName(name, ""));
        if (charset is not null && isTracked(new TableName(name, "")))
            _databases[key.Database] = charset;
        else if (!_databases.Remove(key.Database))
            return;
        Version++;
    }

    public void Apply(Statement statement)
    {
        switch (statement)
        {
            case CreateDatabase { Replaces: true } create:
                Apply(new DropDatabase(create.Name));
                PutDatabase(create.Name, create.Charset);
                break;
            case CreateDatabase create when !create.IfNotExists || (IsComplete && CharsetOf(create.Name) is null):
                PutDatabase(create.Name, create.Charset);
                break;
            case AlterDatabase { Charset: { } charset } alter when CharsetOf(alter.Name) is not null:
                PutDatabase(alter.Name, charset);
                break;
            case DropDatabase drop:
                var database = KeyOf(new TableName(drop.Name, "")).Database;
                Apply(new DropTables([.. _tables.Keys.Where(name => name.Database == database)]));
                PutDatabase(drop.Name, null);
                break;
            case CreateTable create when !create.IfNotExists || Find(create.Name) is null:
                Put(Created(create));
                break;
            case AlterTable { Edit: { NewName: null, OtherTable: null } } alter when Find(alter.Name) is null:
                Put(Unknown(alter.Name, DeclaredTable.NotListed));
                break;
            case AlterTable alter:
                var altered = Edited(Remove(alter.Name) ?? Unknown(alter.Name), alter.Edit);
                Put(altered with { Name = alter.Edit.NewName ?? altered.Name });
                if (alter.Edit.OtherTable is { } other && alter.Edit.UnloggedRows != TableEdit.Exchange)
                    Put(Unknown(other));
                break;
            case RenameTables rename:
                foreach (var (from, to) in rename.Pairs)
                    Put((Remove(from) ?? Unknown(from)) with { Name = to });
                break;
            case DropTables drop:
                foreach (var name in drop.Tables)
                    Remove(name);
                break;
            case UnreadableStatement unreadable:
                foreach (var name in unreadable.Tables)
                    Put(Unknown(name, $"a statement about it could not be read: {unreadable.Reason}"));
                break;
            case RowStatement { Creates: true, Tables: [var created] }:
                Put(Unknown(created));
                break;
        }
    }

    /// <summary>
    /// Whether a statement that is not applied yet may change the order of a table's key. Definitions lack collations,
    /// so every change of a key column counts.
    /// </summary>
    public bool MayReorder(Statement statement, TableName name) => statement switch
    {
        AlterTable { Edit: { NewName: null } edit } when Find(name) is { Unknown: null } table =>
            table.Key().Select(index => table.Columns[index]).Any(key => edit.Columns.Exists(
                it => DeclaredTable.Names.Equals(it.Old, key.Name)) || (edit.ConvertTo, key.Charset) is ({ }, { })),
        _ => statement is AlterTable or RenameTables or UnreadableStatement,
    };

    private static DeclaredTable Unknown(TableName name, string reason = "its definition was never read") =>
        new(name) { Unknown = reason };

    private DeclaredTable? Remove(TableName name)
    {
        if (_tables.Remove(KeyOf(name), out var table))
            Version++;
        return table;
    }

    private DeclaredTable Created(CreateTable create)
    {
        // MySQL logs CREATE TABLE IF NOT EXISTS also when the table exists.
        if (create.IfNotExists && CharsetOf(create.Name.Database) is null)
            return Unknown(create.Name);
        return create.Like is { } like
            ? (Find(like) ?? Unknown(like, $"it is a copy of {like}, whose definition is not known")) with
            {
                Name = create.Name,
            }
            : Edited(new DeclaredTable(create.Name) { Charset = CharsetOf(create.Name.Database) }, create.Edit);
    }

    private DeclaredTable Edited(DeclaredTable table, TableEdit edit)
    {
        try
        {
            return table.Unknown is null ? edit.ApplyTo(table, CharsetOf(table.Name.Database)) : table;
        }
        catch (FormatException e)
        {
            return Unknown(table.Name, $"a statement does not fit its last known definition: {e.Message}");
        }
    }
}
