using System.Text.Json.Serialization;
using Millrace.Demo;

namespace Millrace.Commands.Background;

[JsonConverter(typeof(JsonStringEnumConverter<BackgroundPhase>))]
internal enum BackgroundPhase
{
    Starting,
    Serving,
    Stopping,
    Stopped,
}

/// <summary>What a server of <c>up</c> has last stored about itself. After a crash, it outlives its process.</summary>
internal sealed record BackgroundState(BackgroundProcess Process, BackgroundPhase Phase)
{
    public string Kafka { get; init; } = "";

    public string HttpUrl { get; init; } = "";

    /// <summary>Null if the server has no SQL port.</summary>
    public string? Sql { get; init; }

    /// <summary>The name of its column of defaults.</summary>
    public string Defaults { get; init; } = "";

    /// <summary>The settings that it was given, with secrets masked.</summary>
    public Dictionary<string, string> Settings { get; init; } = [];

    /// <summary>Whether it has a connector, as every pipeline and source does.</summary>
    public bool HasConnectors { get; init; }

    public IReadOnlyList<RetainedSlot> Slots { get; init; } = [];

    /// <summary>Null unless it has stopped by itself or on request.</summary>
    public int? ExitCode { get; init; }
}
