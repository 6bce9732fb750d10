using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Writes the statements that create a catalog's objects, apart from sources and sinks. No I/O.</summary>
internal sealed class CatalogScript(Catalog catalog, Compatibility server)
{
    /// <summary>An object's name as a statement writes it. A function's lacks its parameters.</summary>
    public static string NameOf(CatalogEntry entry) => (entry.Schema is null ? "" : $"{SqlType.Quote(entry.Schema)}.")
        + SqlType.Quote(entry.Kind == ObjectKind.Function ? entry.LocalName.Split('(')[0] : entry.LocalName);

    public static string DropOf(CatalogEntry entry) => $"DROP {entry.Kind.Keywords()} {NameOf(entry)}"
        + (entry.Kind == ObjectKind.Function ? entry.LocalName[entry.LocalName.IndexOf('(')..] : "");

    public static string TextOf(CatalogEntry relation, ViewIndex index)
    {
        var parts = index.AllParts().Zip(index.Columns, (part, column) => part.Describe(SqlType.Quote(column)));
        return $"CREATE INDEX {SqlType.Quote(index.Name)} ON {NameOf(relation)} ({string.Join(", ", parts)})";
    }

    /// <summary>Each object comes after those that it uses.</summary>
    public List<ScriptObject> Of(IReadOnlyList<CatalogEntry> entries)
    {
        var pending = entries.Select(entry => entry.Name).ToHashSet();
        var script = new List<ScriptObject>();
        Add(entries.OrderBy(it => it.Kind != ObjectKind.Schema).ThenBy(it => it.Kind != ObjectKind.Type)
            .ThenBy(it => it.Kind == ObjectKind.Query ? it.Name.Length : 0));
        return script;

        void Add(IEnumerable<CatalogEntry> some)
        {
            foreach (var entry in some.Where(it => pending.Remove(it.Name)))
            {
                Add(InputsOf(entry));
                script.AddRange(ObjectsOf(entry));
            }
        }
    }

    private IEnumerable<CatalogEntry> InputsOf(CatalogEntry entry) =>
        catalog.RelationOf(entry).Uses.Select(name => catalog.Entries[name]);

    private IEnumerable<ScriptObject> ObjectsOf(CatalogEntry entry)
    {
        if (entry is { Kind: ObjectKind.Schema, IsImplicit: false, Schema: { } schema })
            yield return new(ScriptObject.Schema, schema, entry.Sql) { Drop = $"DROP SCHEMA {SqlType.Quote(schema)}" };
        if (entry is { Kind: not (ObjectKind.Schema or ObjectKind.Source or ObjectKind.Sink), CapturedTable: null })
            yield return DefinitionOf(entry);
        foreach (var (_, column, type, _) in AddedTo(entry))
        {
            var alter = $"ALTER {entry.Kind.Keywords()} {NameOf(entry)}";
            var text = $"{alter} ADD COLUMN {SqlType.Quote(column)} {type}";
            yield return new(ScriptObject.Column, $"{entry.Name}.{column}", text)
            {
                Drop = $"{alter} DROP COLUMN {SqlType.Quote(column)}",
            };
        }
        foreach (var index in entry.Indexes ?? [])
        {
            yield return new(ScriptObject.Index, index.Name, TextOf(entry, index))
            {
                Drop = $"DROP INDEX IF EXISTS {SqlType.Quote(index.Name)}",
            };
        }
    }

    private ScriptObject DefinitionOf(CatalogEntry entry)
    {
        var text = ScriptObject.Unconditional(WithPresentNames(entry));
        var hasOtherMeaning = entry.Bindings?.Any(it => (catalog.Find(it.Key)?.Name ?? it.Value) != it.Value) == true;
        return ScriptObject.Of(entry.Parse(), catalog) with
        {
            Text = text,
            FirstText = hasOtherMeaning ? null : entry.Sql,
            Drop = DropOf(entry),
            Omitted = OmittedFrom(entry),
            Defaults = entry.KeepsDefaults() ? entry.DefaultsOn(server).Column : null,
        };
    }

    private IEnumerable<Alteration> AddedTo(CatalogEntry table) =>
        from changes in (table.Alterations ?? []).GroupBy(it => it.Column)
        where changes.All(it => !it.IsFollowed) && changes.Last().Type is not null && !Declares(table, changes.Key)
        select changes.Last();

    private bool Declares(CatalogEntry table, string column) => catalog
        .RelationOf(table with { Alterations = null, Identities = null }).Columns.Any(it => it.Name == column);

    private string? OmittedFrom(CatalogEntry entry)
    {
        if (entry.Engine is { } engine)
            return $"its engine, {engine}";
        if (entry.FirstName is { } first && first != entry.Name && catalog.RelationOf(entry).Topic == first)
            return $"its topic, {first}";
        if (entry.Alterations?.FirstOrDefault(it => Declares(entry, it.Column)) is { } changed)
            return $"the change of its column {changed.Column}";
        if (entry.ImportedFrom is not null)
            return "its link to the database's definition. On another server, run IMPORT VIEW instead";
        var renamed = InputsOf(entry).SelectMany(it => it.Alterations ?? [])
            .FirstOrDefault(it => it.NewName is not null && it.Generation > entry.Generation);
        return renamed is null ? null : $"the new name of column {renamed.Column}";
    }

    /// <summary>Writes out what a search path or a RENAME has made of the statement's names.</summary>
    private string WithPresentNames(CatalogEntry entry)
    {
        var meant = new SortedDictionary<int, CatalogEntry>();
        var statement = Parser.Parse(entry.Sql, name =>
        {
            if (entry.Bindings?.GetValueOrDefault(name.Written) is { } bound
                && (catalog.Find(bound) ?? catalog.Overloads[bound].FirstOrDefault()) is { } target)
                meant[name.At.Offset] = target;
            return null;
        });
        if (statement is CreateFunction { IsQuoted: true })
            meant.Clear(); // These places are within the body's string.
        if (statement is CreateStatement { Name: var own } && (meant.Remove(own.At.Offset) || $"{own}" != entry.Name))
            meant[own.At.Offset] = entry;
        return meant.Reverse().Aggregate(
            entry.Sql, (text, name) => text[..name.Key] + NameOf(name.Value) + AfterName(text[name.Key..]));
    }

    private static string AfterName(string text)
    {
        var lexer = new Lexer(text);
        var last = lexer.Next();
        while (lexer.Next() is { Kind: TokenKind.Symbol, Text: "." })
            last = lexer.Next();
        return text[last.EndOffset..];
    }
}
