using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Cascades;

/// <summary>Finds the target's rows that deletes have reached through foreign keys, at any depth. Single use.</summary>
/// <param name="links">The followed foreign keys, by the full names of their parents.</param>
/// <param name="maxRows">Beyond so many rows, the tables are copied.</param>
internal sealed class CascadeSearch(
    IStoredRows rows, ILookup<string, (ChildTable Child, CascadeLink Link)> links, int maxRows)
{
    private readonly List<RowEffect> _effects = [];
    private readonly HashSet<(string Table, string Key)> _deleted = [];

    /// <summary>A row that is deleted gets no other effect, which could bring it back.</summary>
    public async Task<List<RowEffect>> RunAsync(string table, List<Struct> deleted, CancellationToken cancellation)
    {
        var due = new Queue<(string Table, List<Struct> Rows)>();
        due.Enqueue((table, deleted));
        while (due.TryDequeue(out var parent))
        {
            foreach (var (child, link) in links[parent.Table].Where(it => it.Link.ActsOnDelete()))
            {
                if (await FollowAsync(child, link, parent.Rows, cancellation) is { Count: > 0 } gone)
                    due.Enqueue((child.Names.FullName, gone));
            }
        }
        return _effects.FindAll(it => it.Nulled.Count == 0 || !_deleted.Contains((it.Table, it.Key)));
    }

    /// <summary>Returns the child's rows that are newly deleted.</summary>
    private async Task<List<Struct>> FollowAsync(
        ChildTable child, CascadeLink link, List<Struct> parents, CancellationToken cancellation)
    {
        var name = child.Names.FullName;
        var referenced = links[name].SelectMany(it => it.Link.Parent.Columns).ToList();
        var fields = link.Columns.Union(child.Key).Union(referenced)
            .Join(child.NewLayout().Fields, column => column, it => it.Name, (_, it) => it);
        var read = new ExtendedTable(child.Names, fields, link.Columns, []);
        var topic = rows.TopicOf(child.Names);
        var lookups = parents.Select(row => LookupOf(read, link, row)).OfType<Value[]>()
            .Select(values => read.LookupOf(values, topic));
        var gone = new List<Struct>();
        await foreach (var stored in rows.FindAsync(lookups, cancellation))
        {
            Value[] values =
                [.. read.Fields.Select(it => StoredFields.Read(it.Schema, stored.GetValueOrDefault(it.Name)).Copy())];
            var updatesParent = !link.Deletes() && link.Columns.Intersect(referenced).Any();
            if (_effects.Count >= maxRows || updatesParent || values.Any(it => it.Kind == DataKind.Verbatim))
                throw TableRefusedException.CopyOf(name, CopyReasons.Cascade);
            var row = new Struct(read.Row, values);
            var effect = RowEffect.Of(name, [.. child.Key.Select(column => row[column])]);
            if (!link.Deletes())
            {
                _effects.Add(effect with { Nulled = link.Columns });
            }
            else if (_deleted.Add((name, effect.Key)))
            {
                _effects.Add(effect);
                gone.Add(row);
            }
        }
        return gone;
    }

    /// <summary>Returns null if a referenced value is null, so that no child refers to the row.</summary>
    private static Value[]? LookupOf(ExtendedTable child, CascadeLink link, Struct parent)
    {
        var values = new Value[child.Fields.Count];
        foreach (var (i, column) in link.Parent.Columns.Index())
        {
            var at = parent.Schema.IndexOf(column);
            if (at < 0 || FormOf(parent.Schema.Fields?[at].Schema) != FormOf(child.Fields[i].Schema))
                throw TableRefusedException.CopyOf(child.Names.FullName,
                    CopyReasons.Cascade.Because($"its parent's column {column} is hidden or differs"));
            values[i] = parent.Values[at];
            if (values[i].IsNull)
                return null;
        }
        return values;
    }

    private static (LogicalKind?, int?, long?) FormOf(Schema? schema) =>
        (schema?.Logical.Kind, schema?.Logical.Scale, schema?.Logical.NanosPerUnit);
}
