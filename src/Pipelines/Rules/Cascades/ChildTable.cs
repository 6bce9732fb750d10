using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Cascades;

/// <summary>A foreign key whose actions change rows without events.</summary>
/// <param name="Columns">The child's, in the order of the parent's.</param>
internal sealed record CascadeLink(IReadOnlyList<string> Columns, ReferencedKey Parent)
{
    public static IEnumerable<CascadeLink> AllOf(DescribedTable described)
    {
        if (described.Creation?.After is not { } table)
            yield break;
        foreach (var part in table.AllParts.Concat(table.LeftOut ?? []))
        {
            var link = part.Parent is { } parent ? new CascadeLink(table.NamesOf(part.Columns), parent) : null;
            if (link is not null && (link.ActsOnDelete() || link.ActsOnUpdate()))
                yield return link;
        }
    }

    public bool Deletes() => Has("ON DELETE CASCADE");

    public bool ActsOnDelete() => Deletes() || Has("ON DELETE SET NULL");

    public bool ActsOnUpdate() => Has("ON UPDATE CASCADE") || Has("ON UPDATE SET NULL");

    /// <summary>Says why its actions cannot be repeated in the target; null if they can.</summary>
    public string? ProblemIn(DescribedTable child, TableRules rules, IReadOnlySet<string> copied)
    {
        var name = child.Table.Names.FullName;
        var reason = child switch
        {
            _ when !copied.Contains(Parent.FullName) => "the parent is not copied",
            _ when !ActsOnDelete() => null,
            { Key.Count: 0 } => "the child has no key",
            _ when rules.SharesTables => "that needs --table-prefix in place of --source-name",
            _ when rules.ModeOf(name) is not null => "the child has a --mode",
            _ when !Columns.Concat(child.Key).All(column => IsReadable(child, column)) =>
                "a column of it or of the child's key is hidden, is cast, or cannot be read back",
            _ when Columns.Any(column => SchemaOf(child, column) is { Type: "string", Logical.IsTemporal: false }) =>
                "it has text, which the source compares by a collation",
            _ => null,
        };
        return reason is null ? null : $"the foreign key from {name} to {Parent.FullName} cannot be followed: {reason}";
    }

    private static bool IsReadable(DescribedTable table, string column) =>
        table.Creation?.Table.Find(column) is { IsMasked: false, Cast: null }
        && SchemaOf(table, column) is { } schema && StoredFields.CanRead(schema);

    private static Schema? SchemaOf(DescribedTable table, string column) =>
        table.Row?.Fields?.FirstOrDefault(it => it.Name == column)?.Schema;

    private bool Has(string action) => Parent.Actions.Contains(action, StringComparison.OrdinalIgnoreCase);
}

/// <summary>A table that has such foreign keys, as the checkpoint stores it.</summary>
/// <param name="Row">The JSON of its rows' schema.</param>
internal sealed record ChildTable(
    JournalTable Names, string Row, IReadOnlyList<string> Key, IReadOnlyList<CascadeLink> Links)
{
    /// <summary>The fields have no defaults, which a reader could put in the place of a null.</summary>
    public ExtendedTable NewLayout()
    {
        var fields = (JsonSchemas.Parse(Row).Fields ?? [])
            .Select(it => it with { Schema = it.Schema with { Default = null } });
        return new ExtendedTable(Names, fields, Key, []);
    }
}
