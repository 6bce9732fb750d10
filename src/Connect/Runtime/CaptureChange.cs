using System.Text.Json.Serialization;

namespace Millrace.Connect.Runtime;

/// <summary>A capture's record, as the worker stores it beside the connectors that are derived from it.</summary>
/// <param name="Version">Grows by one with each change, also with a write or deletion of one of its connectors.</param>
/// <param name="ChangeId">Tells a change that is sent again from another of the same version.</param>
/// <param name="Readers">The readers' definitions, in a form that only pipelines read. Empty if only single
/// connectors have been written.</param>
public sealed record StoredCapture(long Version, Guid ChangeId, string Readers)
{
    /// <summary>The steps of its change that may not have run. They run before their connectors next start.</summary>
    public IReadOnlyList<CaptureStep> Pending { get; init; } = [];

    /// <summary>For <see cref="StepKind.ReleaseFormerSource"/>, the capture's earlier properties with their secrets.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyDictionary<string, string>? Former { get; init; }
}

/// <summary>What is stored of a capture and of all its pipelines. Secrets are masked.</summary>
/// <param name="Record">Null if no release with records has changed the capture.</param>
/// <param name="Sinks">The pipelines' properties, by their names.</param>
public sealed record CaptureRows(StoredCapture? Record, IReadOnlyDictionary<string, string> Capture,
    IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Sinks)
{
    /// <summary>The property of a pipeline's sink that names its capture.</summary>
    public const string CaptureProperty = "pipeline.source";

    /// <summary>0 until the record is first stored.</summary>
    public long Version => Record?.Version ?? 0;

    /// <summary>Returns null if there is no such connector.</summary>
    internal static CaptureRows? Of(IConnectors connectors, string capture, StoredCapture? record)
    {
        if (connectors.Properties(capture) is not { } properties)
            return null;
        var sinks = new Dictionary<string, IReadOnlyDictionary<string, string>>();
        foreach (var name in connectors.States.Select(it => it.Name))
        {
            if (connectors.Properties(name) is { } sink && sink.GetValueOrDefault(CaptureProperty) == capture)
                sinks[name] = sink;
        }

        return new(record, properties, sinks);
    }
}

/// <summary>
/// One change of a capture's record and connectors. The worker refuses it unless the stored record has the previous
/// version, and then runs its steps in their order.
/// </summary>
public sealed record CaptureChange(
    string Capture, StoredCapture Record, IReadOnlyList<ConnectorEdit> Edits, IReadOnlyList<CaptureStep> Steps);

/// <param name="Changes">As in <see cref="IConnectors.PatchAsync"/>; all properties of a new connector.</param>
public sealed record ConnectorEdit(string Connector, IReadOnlyDictionary<string, string?> Changes)
{
    /// <summary>The first state of a new connector; null for one that exists.</summary>
    public TargetState? NewIn { get; init; }

    /// <summary>The properties that it sets.</summary>
    public Dictionary<string, string> Given() =>
        Changes.Where(change => change.Value is not null).ToDictionary(change => change.Key, it => it.Value ?? "");
}

public sealed record CaptureStep(StepKind Kind, string Connector);

/// <summary>Each step can be repeated.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<StepKind>))]
public enum StepKind
{
    /// <summary>Writes the record and all edits at once. The change has then happened.</summary>
    Store,

    Stop,

    /// <summary>Removes what a reader has noted about its former target.</summary>
    ForgetNotes,

    /// <summary>Removes the slot and the like from the database that the capture has read before.</summary>
    ReleaseFormerSource,

    /// <summary>Writes the record without its pending steps.</summary>
    Settle,

    Start,
}
