using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>A pipeline or a plain sink that writes a place of this pipeline.</summary>
internal sealed record OtherWriter(string Name, bool IsPipeline)
{
    public override string ToString() => $"{(IsPipeline ? "pipeline" : "connector")} {Name}";
}

/// <summary>
/// Tells the other pipelines of a target which of its places this one writes, and finds the places of those and of the
/// cluster's plain sinks, so that no truncate or copy deletes another's rows. Owned by one task.
/// </summary>
internal sealed class SharedPlaces(TargetContext context)
{
    public const string FindingName = "target_shared";
    public const string Separate = "give one of the tables another name, as with --rename";
    private const string Note = "places";

    private HashSet<string>? _own;
    private ILookup<string, string>? _others;
    private ILookup<string, string>? _groups;

    /// <summary>The result is wrong if the source may have removed rows without events.</summary>
    public static Finding FindingOf(OtherWriter other, string place, string table, CopyOrder order) => new(
        FindingName, $"{other} also writes {place}, so the copy of table {table} has deleted no rows there, and equal "
        + "keys replace each other", Separate)
    {
        Severity = Severity.Hint,
        IsWrong = order.Of(table) is { MayHaveLostRows: true, KeepsExtraRows: false }
            && !order.Incomplete.Contains(table),
        Table = table,
    };

    public static TableRefusedException TruncateRefusal(string other, string place, string table) => new(table,
        $"a truncate of {table} would empty {place}, which also has the rows of pipeline {other}. First delete the "
        + "truncated rows");

    /// <summary>Replaces this pipeline's places. Those of the others are read again after it.</summary>
    public Task SetAsync(IEnumerable<SinkTargetName?> places, CancellationToken cancellation) =>
        StoreAsync([.. places.OfType<SinkTargetName>().Select(IdOf)], cancellation);

    public Task AddAsync(IEnumerable<SinkTargetName?> places, CancellationToken cancellation) =>
        StoreAsync([.. _own ?? [], .. places.OfType<SinkTargetName>().Select(IdOf)], cancellation);

    /// <summary>Returns null if no other writer is known.</summary>
    public async Task<OtherWriter?> FindOtherAsync(SinkTargetName? place, CancellationToken cancellation)
    {
        if (place is null)
            return null;
        _others ??= (await context.NotesOfOthers(Note, cancellation))
            .SelectMany(note => JsonSerializer.Deserialize<string[]>(note.Value) ?? [], (note, id) => (id, note.Key))
            .ToLookup(written => written.id, written => written.Key);
        if (_others[IdOf(place)].FirstOrDefault() is { } pipeline)
            return new(pipeline, IsPipeline: true);
        if (context.PlainSinks?.Invoke() is not { } sinks)
            return null;
        _groups ??= await ReadGroupsAsync(cancellation);
        return _groups[TableWriters.IdOf(place, context.Config.GroupId)].SelectMany(group => sinks[group])
            .Select(sink => new OtherWriter(sink, IsPipeline: false)).FirstOrDefault();
    }

    /// <summary>A hash, because an address may come from a reference to a secret.</summary>
    private static string IdOf(SinkTargetName place) =>
        Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes($"{place.Address}\0{place.Stored}")));

    private async Task<ILookup<string, string>> ReadGroupsAsync(CancellationToken cancellation)
    {
        var sink = SinkWriter.ContextOf(context);
        using var router = new RequestRouter(sink.Cluster);
        return await new TableWriters(sink, router).GroupsAsync(cancellation);
    }

    private async Task StoreAsync(HashSet<string> places, CancellationToken cancellation)
    {
        if (_own is null || !_own.SetEquals(places))
            await context.Notes.WriteAsync(Note, JsonSerializer.Serialize(places), cancellation);
        (_own, _others, _groups) = (places, null, null);
    }
}
