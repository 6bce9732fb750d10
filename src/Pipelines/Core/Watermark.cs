using System.Text.Json.Serialization;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Core;

/// <summary>
/// How far the first copy of a table has come in the order of its key. It has a user's key, so no status may show it.
/// 1. The target's table was empty when that copy began.
/// 2. Up to the key, the table has the view's rows, apart from the keys that the journal changes after the view.
/// 3. Beyond the key, it has only some of those rows. A row of any other key is the user's.
/// </summary>
/// <param name="Shape">A digest of the loaded columns and the target's table, which only the target reads.</param>
internal sealed record Watermark(JournalPosition View, string Shape)
{
    /// <summary>The last key; null if no range is known to be whole.</summary>
    public IReadOnlyList<string>? UpTo { get; init; }

    /// <summary>Whether the table is loaded in any order, so that each attempt reads all of its rows.</summary>
    [JsonIgnore]
    public bool IsOfWholeLoad => Shape.Length == 0;

    public static Watermark OfWholeLoad(JournalPosition view) => new(view, Shape: "");
}
