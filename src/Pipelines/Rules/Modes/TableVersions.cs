using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// Turns one table's changes into upserts of whole versions. Owned by one session. Invariants:
/// 1. A row's latest version is among the written ones, or else the target's reader has it.
/// 2. A closed version precedes its successor, so a crash between the two loses neither.
/// 3. With padding, each change gives the same number of events, whatever the target has. A target that numbers its
///    events then gives a replayed change the same numbers.
/// </summary>
internal sealed class TableVersions(ModeLayout layout, bool pads, string pipeline)
{
    private const int BytesPerEntry = 400;

    /// <summary>A column store reads whole blocks, so a lookup of a few keys costs nearly as much.</summary>
    private const int MaxLookups = 10_000;

    private readonly Dictionary<string, ChangeEntry> _written = [];
    private readonly TypedChanges _changes = new();

    /// <summary>A changed key is a delete and a create, whose unchanged values are in the deleted row.</summary>
    private RowVersion? _lastDeleted;

    public ModeLayout Layout => layout;

    public VersionReader Reader { get; } = new(layout);

    /// <summary>About how much memory the written versions take.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>Call it once the target's reader has all that was written.</summary>
    public void ForgetWritten()
    {
        _written.Clear();
        WrittenBytes = 0;
    }

    /// <summary>Adds the events of inserts, updates and deletes. Returns false if it has left out a change, because no
    /// version has its unchanged values.</summary>
    public async Task<bool> ApplyAsync(IReadOnlyList<VersionChange> changes, MissedValues[] missed,
        IRowScanner scanner, List<ChangeEntry> events, CancellationToken cancellation)
    {
        var ids = changes.Select(change => layout.IdOf(change.Version.Values)).ToList();
        var unknown = ids.Zip(changes).Where(it => !_written.ContainsKey(it.First)).DistinctBy(it => it.First).ToList();
        var found = await ReadAsync(unknown.Select(it => it.Second.Version), scanner, cancellation);
        var stored = unknown.Select(it => it.First).Zip(found).ToDictionary();
        var isComplete = true;
        foreach (var (id, change) in ids.Zip(changes))
        {
            var latest = _written.TryGetValue(id, out var entry) ? VersionOf(entry) : VersionOf(stored[id]);
            var next = change.Version.After(latest);
            var origin = OriginOf(change.Operation, latest);
            if (next is not null && origin is not null)
            {
                foreach (var values in missed)
                    next = values.Correct(next, origin);
            }

            if (next is not null && !TryFill(next.Values, origin))
            {
                isComplete = false;
                next = null;
            }

            _lastDeleted = change.Version.IsDeleted ? latest : null;
            Add(latest, next, events);
            if (next is null)
                continue;
            WrittenBytes += events[^1].Bytes + (entry is null ? BytesPerEntry : -entry.Bytes);
            _written[id] = events[^1];
        }

        return isComplete;
    }

    /// <summary>Reads the target's latest versions of some rows, many in each request.</summary>
    public async Task<List<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IEnumerable<RowVersion> rows, IRowScanner scanner, CancellationToken cancellation)
    {
        var found = new List<IReadOnlyDictionary<string, StoredValue>?>();
        try
        {
            foreach (var lookups in rows.Select(row => layout.LookupOf(row.Values)).Chunk(MaxLookups))
                found.AddRange(await scanner.ReadAsync(lookups, cancellation));
        }
        catch (SinkRecordException unfit) when (unfit.Field is not null)
        {
            // Neither a retry nor a copy changes the type of the key.
            throw TableRefusedException.OfNarrow(
                layout.Table.Names.FullName, $"in its column {unfit.Field}, {unfit.Message}", pipeline);
        }

        return found;
    }

    public RowVersion? VersionOf(IReadOnlyDictionary<string, StoredValue>? stored) =>
        stored is null ? null : layout.VersionOf(stored);

    /// <summary>Adds the events that put a version after the latest. It does not remember them.</summary>
    public void Add(RowVersion? latest, RowVersion? next, List<ChangeEntry> events)
    {
        if (layout.IsHistory && latest is not null && next is not null && next.FromMicros > latest.FromMicros)
            events.Add(layout.Table.UpsertOf(layout.RowOf(latest, next.FromMicros)));
        else if (layout.IsHistory && pads)
            events.Add(layout.Table.Skipped);

        if (next is { IsDeleted: true } && layout.IsMirror)
            events.Add(layout.Table.DeleteOf(layout.RowOf(next)));
        else if (next is not null)
            events.Add(layout.Table.UpsertOf(layout.RowOf(next)));
        else if (pads)
            events.Add(layout.Table.Skipped);
    }

    private static bool TryFill(Value[] values, RowVersion? origin)
    {
        for (var i = 0; i < values.Length; i++)
        {
            if (!values[i].IsUnchanged)
                continue;

            // Only a large value is left out, so a null shows a version that lacks it.
            if (origin is null || origin.Values[i].IsNull)
                return false;
            values[i] = origin.Values[i];
        }

        return true;
    }

    private RowVersion? VersionOf(ChangeEntry written) =>
        _changes.Read(written).After is { } row ? layout.VersionOf(row.Values.AsSpan()) : null;

    /// <summary>The version that has a change's unchanged values.</summary>
    private RowVersion? OriginOf(ChangeOperation operation, RowVersion? latest) => operation switch
    {
        ChangeOperation.Create => _lastDeleted,
        _ => latest is { IsDeleted: false } ? latest : null,
    };
}
