using System.Text.Json.Nodes;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>Reads and changes a connector's stored position in Kafka Connect's form.</summary>
internal sealed class StoredPosition(
    ConnectorConfig config, string bootstrapServers, OffsetKeys keys, JsonObject partition) : IDisposable
{
    private readonly RequestRouter _router = new(config.ClientSettings(config.BootstrapServers ?? bootstrapServers));

    /// <summary>Returns a new position as it is stored, or throws a <see cref="FormatException"/>.</summary>
    public required Func<JsonObject, byte[]> Checked { get; init; }

    /// <summary>Whether the state beside the position also holds for another position.</summary>
    public bool KeepsState { get; init; }

    private OffsetStore Store => new(_router, config, keys, _ => { });

    public void Dispose() => _router.Dispose();

    public async Task<IReadOnlyList<ConnectorOffset>> ReadAsync(CancellationToken cancellation) =>
        (await Store.PeekAsync(cancellation)).Position is { } position
            ? [new ConnectorOffset(partition, JsonNode.Parse(position)!.AsObject())] : [];

    /// <param name="offsets">The new position; null deletes it.</param>
    /// <param name="cancellation">Cancels the change.</param>
    /// <exception cref="FormatException">The offsets are not one position of this connector.</exception>
    public Task AlterAsync(IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        if (offsets is not null && (offsets.Count != 1 || !JsonNode.DeepEquals(offsets[0].Partition, partition)))
            throw new FormatException($"Give one offset, with the partition {partition.ToJsonString()}");
        if (offsets?[0].Offset is not null && JournalProperties.HasJournal(config.All))
            throw new FormatException("The position of a pipeline's capture cannot be set, because its targets would "
                + $"miss changes. To pass a gap, {JournalStart.GapFixOf(config)}");
        return offsets?[0].Offset is { } offset ? Store.WriteAsync(Checked(offset), KeepsState, cancellation)
            : Store.DeleteAsync(cancellation);
    }
}
