using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Tells the other pipelines of a target which of its places this one writes, so that no truncate or copy deletes
/// another's rows. Owned by one task.
/// </summary>
internal sealed class SharedPlaces(TargetContext context)
{
    private const string Note = "places";

    private HashSet<string>? _own;
    private ILookup<string, string>? _others;

    public static Finding FindingOf(string other, string place, string table) => new("target_shared",
        $"pipeline {other} also writes {place}, so the copy of table {table} has deleted no rows there, and equal keys "
        + "replace each other", "give one of the tables another name with --rename")
    { Severity = Severity.Hint };

    public static TableRefusedException TruncateRefusal(string other, string place, string table) => new(table,
        $"a truncate of {table} would empty {place}, which also has the rows of pipeline {other}. First delete the "
        + "truncated rows");

    /// <summary>Replaces this pipeline's places. Those of the others are read again after it.</summary>
    public Task SetAsync(IEnumerable<SinkTargetName?> places, CancellationToken cancellation) =>
        StoreAsync([.. places.OfType<SinkTargetName>().Select(IdOf)], cancellation);

    public Task AddAsync(IEnumerable<SinkTargetName?> places, CancellationToken cancellation) =>
        StoreAsync([.. _own ?? [], .. places.OfType<SinkTargetName>().Select(IdOf)], cancellation);

    /// <summary>Another pipeline that writes a place; null if there is none.</summary>
    public async Task<string?> FindOtherAsync(SinkTargetName? place, CancellationToken cancellation)
    {
        _others ??= (await context.NotesOfOthers(Note, cancellation))
            .SelectMany(note => JsonSerializer.Deserialize<string[]>(note.Value) ?? [], (note, id) => (id, note.Key))
            .ToLookup(written => written.id, written => written.Key);
        return place is null ? null : _others[IdOf(place)].FirstOrDefault();
    }

    /// <summary>A hash, because an address may come from a reference to a secret.</summary>
    private static string IdOf(SinkTargetName place) =>
        Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes($"{place.Address}\0{place.Stored}")));

    private async Task StoreAsync(HashSet<string> places, CancellationToken cancellation)
    {
        if (_own is null || !_own.SetEquals(places))
            await context.Notes.WriteAsync(Note, JsonSerializer.Serialize(places), cancellation);
        (_own, _others) = (places, null);
    }
}
