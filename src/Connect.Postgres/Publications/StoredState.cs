using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>The connector's state in the offsets topic. A part is null if it was never stored.</summary>
internal sealed record StoredState(SourceOffset? Offset, PublicationState? Publication)
{
    public static OffsetKeys Keys(ConnectorConfig config) => new(
        SourceOffset.Key(config.Name, config[CaptureProperties.TopicPrefix]),
        PublicationState.Key(config.Name, config[CaptureProperties.TopicPrefix]));

    public static StoredState Of(StoredOffsets stored) => new(
        stored.Position is { } position ? SourceOffset.FromJson(position) : null,
        stored.State is { } state ? PublicationState.FromJson(state) : null);

    /// <summary>Reads the state without creating the offsets topic or fencing a running connector.</summary>
    public static async Task<StoredState> PeekAsync(
        RequestRouter router, ConnectorConfig config, CancellationToken cancellation) =>
        Of(await new OffsetStore(router, config, Keys(config), _ => { }).PeekAsync(cancellation));
}

/// <summary>Gives the state that a <see cref="SourceWriter"/> stores beside each position its real type.</summary>
internal static class StoredPublication
{
    extension(SourceWriter output)
    {
        public PublicationState? Publication
        {
            get => (PublicationState?)output.State;
            set => output.State = value;
        }
    }
}
