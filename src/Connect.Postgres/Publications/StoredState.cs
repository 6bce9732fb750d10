using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>The connector's state in the offsets topic. A part is null if it was never stored.</summary>
internal sealed record StoredState(CaptureOffset? Offset, PublicationState? Publication)
{
    public static OffsetKeys Keys(ConnectorConfig config) => new(
        LsnPosition.Key(config.Name, config[CaptureProperties.TopicPrefix]),
        PublicationState.Key(config.Name, config[CaptureProperties.TopicPrefix]));

    public static StoredState Of(StoredOffsets stored) => new(
        stored.Position is { } position ? OffsetOf(position) : null,
        stored.State is { } state ? PublicationState.FromJson(state) : null);

    /// <summary>Reads the state without creating the offsets topic or fencing a running connector.</summary>
    public static async Task<StoredState> PeekAsync(
        RequestRouter router, ConnectorConfig config, CancellationToken cancellation) =>
        Of(await new OffsetStore(router, config, Keys(config), _ => { }).PeekAsync(cancellation));

    private static CaptureOffset OffsetOf(byte[] json)
    {
        try
        {
            var offset = CaptureOffset.Of(LsnPosition.Parse, json, null);
            return offset.Wal.With(offset.Queue);
        }
        catch (Exception e) when (CaptureOffset.IsMalformed(e))
        {
            throw CaptureOffset.Unparsable(e);
        }
    }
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
