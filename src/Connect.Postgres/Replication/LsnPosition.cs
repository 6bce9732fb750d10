using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>An LSN as a position of the CDC core.</summary>
internal sealed record LsnPosition(Lsn Lsn) : LogPosition
{
    public static TopicAccess Access(ConnectorConfig config, string bootstrapServers) => new(bootstrapServers, config,
        SourceOffset.Key(config.Name, config[CaptureProperties.TopicPrefix]),
        json => new LsnPosition(SourceOffset.FromJson(json).End));

    public override JsonObject ToJson() => new() { ["lsn"] = (long)Lsn.Value };

    public override bool Covers(LogPosition other) => Lsn >= ((LsnPosition)other).Lsn;

    public override string Describe() => Lsn.ToString();
}
