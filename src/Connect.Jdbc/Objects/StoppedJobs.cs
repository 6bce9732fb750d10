using System.Text.Json;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>What an old database stores of the events and jobs that are off until the application returns.</summary>
internal sealed class StoppedJobs(IOriginStore store)
{
    private const string Item = "jobs";

    /// <summary>Returns null if the target is no old database.</summary>
    public async Task<List<Restoration>?> ReadAsync(CancellationToken cancellation) =>
        (await store.ReadOriginsAsync([Item], cancellation)).TryGetValue(Item, out var json)
            ? JsonSerializer.Deserialize(json, LedgerJson.Default.ListRestoration) : null;

    public Task WriteAsync(List<Restoration> jobs, CancellationToken cancellation) =>
        store.WriteOriginAsync(Item, JsonSerializer.Serialize(jobs, LedgerJson.Default.ListRestoration), cancellation);

    /// <summary>Turns them on again. Those that the target refuses stay stored.</summary>
    public async Task RestoreAsync(ObjectEditor editor, CancellationToken cancellation)
    {
        if (await ReadAsync(cancellation) is not [_, ..] jobs)
            return;
        var refused = new List<Restoration>();
        foreach (var job in jobs)
        {
            var subject = new DatabaseObject(job.Kind, job.Name, "") { Session = job.Session };
            if (!await editor.TryAsync(subject, job.Sql, cancellation))
                refused.Add(job);
        }
        await WriteAsync(refused, cancellation);
    }
}
