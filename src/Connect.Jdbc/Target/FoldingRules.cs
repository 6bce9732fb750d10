using System.Collections.Concurrent;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Folding;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Released;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Says which changes may be folded: those of a table that has exactly the source's rows, on which nothing in the
/// target depends. Owned by one session, but what needs no query is thread-safe.
/// </summary>
internal sealed class FoldingRules(Database database, ConnectorConfig capture)
{
    private readonly JdbcSettings _settings = database.Settings;
    private readonly TargetCatalog _catalog = new(database);
    private readonly ConcurrentDictionary<string, bool> _hasAllRows = [];
    private HashSet<string>? _cascading;
    private IReadOnlyList<KeyValuePair<string, byte[]?>>? _plainHeaders;

    /// <summary>Whether each change of the source reaches a row with its key.</summary>
    public bool AllowsAny { get; } = database.TakesNetChanges && database.Settings is
    {
        FollowsMigrations: true, KeepsFields: true, Deletes: true,
        Mode: InsertMode.Upsert, Keys: KeyMode.RecordKey, KeyFields.Count: 0,
    }
        && !capture[CaptureProperties.SkippedOperations].Any(operation => operation is "c" or "u" or "d")
        && capture.All.GetValueOrDefault(Cdc.Rules.RecordKeys.Property, "").Length == 0;

    public void Forget() => _cascading = null;

    /// <summary>A large row is written alone. Other headers mark a changed key, or values that need more care.
    /// </summary>
    public bool Allows(ChangeEntry change)
    {
        if (change.Row is not { Bytes: <= Row.LargeBytes, IsDerived: false, Headers: var headers })
            return false;
        if (!ReferenceEquals(headers, _plainHeaders) && !headers.All(header => IsPlain(header.Key)))
            return false;
        _plainHeaders = headers;
        return true;
    }

    /// <summary>A filter or a limited snapshot leaves rows out, so their changes rightly find none.</summary>
    public bool Allows(JournalTable table)
    {
        if (!_hasAllRows.TryGetValue(table.FullName, out var hasAll))
        {
            _hasAllRows[table.FullName] = hasAll =
                !_settings.IsFiltered(table.FullName) && SnapshotLimits.Find(capture, table.FullName) is null;
        }
        return hasAll;
    }

    public async ValueTask<bool> AllowsAsync(Layout layout, CancellationToken cancellation)
    {
        var table = layout.Table;
        List<string> keys = [.. layout.Columns.Take(layout.Keys.Count).Select(column => column.Name)];
        var findsRows = keys.Count == 0 || (table.IsUniqueKey(keys) && database.CanUpsert(table, keys));
        var needsRenumbering = keys.Count > 0 && layout.Columns.Skip(keys.Count).Any(column => column.IsIdentity);
        var isPlainTable = table.TakesCopy || database is not INetWriter;
        if (table.Reactions.Count > 0 || !findsRows || needsRenumbering || !isPlainTable)
            return false;
        if (!_settings.AppliesCascades)
            return true;

        _cascading ??= [.. (await _catalog.CascadingGroupsAsync(cancellation)).SelectMany(group => group)];
        return !_cascading.Contains(_catalog.KeyOf(table.Name with { Schema = null }));
    }

    private static bool IsPlain(string header) =>
        header is ChangeReader.UnchangedHeader or ChangeReader.UncheckedHeader or PlainEvent.OldFieldsHeader
        || ContextHeaders.Includes(header) || header.StartsWith("__debezium.context.", StringComparison.Ordinal);
}
