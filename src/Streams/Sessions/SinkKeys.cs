using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Refuses a sink whose target could not equal an updating view, because of the key of its rows.</summary>
internal sealed class SinkKeys(SessionContext session, CatalogEntry entry, Relation view, Position at)
{
    private readonly List<string> _viewKey =
        [.. view.Key!.Select(index => view.Columns[index].Name).Concat(view.HasCopies ? [Relation.CopyField] : [])];

    public static string NoticeOfWiderKey(Relation view) =>
        $"the sink finds rows by the key of \"{view.Name}\" alone, "
        + $"({string.Join(", ", view.Key!.Select(index => view.Columns[index].Name))}); if other rows of the target "
        + "share these values, create the view WITH (key = ...) of all the sink's key fields";

    /// <summary>Returns the target's key if it is only a part of the view's; otherwise null.</summary>
    public async Task<IReadOnlyList<string>?> CheckAsync(SinkKey key, CancellationToken cancellation)
    {
        if (view.Plan is null)
        {
            WarnOfPartialKey(key);
            return null;
        }
        if (CanLoseRows(view.Plan.Root))
            CheckDeletions(key);
        if (key.Fields is not { } fields)
        {
            session.Notice("the transforms change the key, so it is not checked; it must identify the rows of "
                + $"\"{view.Name}\", whose key is ({string.Join(", ", _viewKey)})");
            return null;
        }
        if (fields.Count == 0 || _viewKey.ToHashSet().SetEquals(fields))
            return null;
        if (ContainsViewKey(key, fields))
        {
            if (!key.IsFromValue)
                session.Notice(NoticeOfWiderKey(view));
            return null;
        }
        if (await ObstacleAsync(fields, cancellation) is not { } obstacle)
            return fields;
        var list = string.Join(", ", fields);
        throw new SqlException(SqlState.InvalidDefinition,
            $"{key.Property} cannot keep the rows of \"{view.Name}\" by ({list}): {obstacle}", at)
        {
            Hint = $"Use the view's key, ({string.Join(", ", _viewKey)}). "
                + $"If ({list}) is unique, drop the view and create it WITH (key = '{list}').",
        };
    }

    private static bool CanLoseRows(PlanNode node) => node switch
    {
        ProjectNode => CanLoseRows(node.Input),
        AggregateNode { Groups.Count: 0 } => false,
        AggregateNode or TopNode { Limit: 1 } => !node.Input.IsAppendOnly,
        _ => true,
    };

    /// <summary>A table has no query that could prove or refute that a part of its key is unique.</summary>
    private void WarnOfPartialKey(SinkKey key)
    {
        if (key.Fields is [_, ..] fields && _viewKey.ToHashSet().IsProperSupersetOf(fields))
            session.Notice($"rows of \"{view.Name}\" with the same ({string.Join(", ", fields)}) become one in the "
                + $"target; to keep them apart, use the table's key, ({string.Join(", ", _viewKey)})");
    }

    /// <summary>A sink that takes its key from the value and never deletes needs no further column in a deletion.
    /// </summary>
    private bool ContainsViewKey(SinkKey key, IReadOnlyList<string> fields) =>
        (key.IsFromValue ? key.SettingForDeletions is not null : key.MayExceedKey && _viewKey.Count > 0)
        && _viewKey.TrueForAll(fields.Contains)
        && fields.Except(_viewKey).All(name => view.Columns.Any(column => column.Name == name));

    private void CheckDeletions(SinkKey key)
    {
        if (key.SettingForDeletions is { } setting)
            session.Notice($"rows that leave \"{view.Name}\" stay in the target; to delete them, set {setting}");
        else if (key.IsFromValue)
            throw new SqlException(SqlState.InvalidDefinition,
                $"the sink takes its key from each record's value, and the deletions of \"{view.Name}\" have none", at)
            {
                Hint = "Use the record's key, as with 'primary.key.mode' = 'record_key'.",
            };
    }

    private async Task<string?> ObstacleAsync(IReadOnlyList<string> fields, CancellationToken cancellation)
    {
        if (fields.Except(_viewKey).FirstOrDefault() is { } other)
            return $"a deletion has only the view's key, which lacks \"{other}\"";
        if (!ViewKeys.Identify(view, fields))
            return "several rows may share these values";

        // When the rest of a row's key changes, the old key's deletion must reach the target before the new row.
        if (!entry.DeletesFirst)
            return "an earlier release has written its topic, with no order between keys";
        if (view.IsExternal)
            return "another engine writes its topic, with no order between keys";
        return (await session.Engine.Server.PartitionsAsync(view.Topic!, cancellation)).Count > 1
            ? $"topic {view.Topic} has several partitions, and so no order between keys" : null;
    }
}
