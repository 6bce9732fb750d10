using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Released;

/// <summary>The properties with which a user has kept rows out of a capture's snapshots. A copy ignores them.</summary>
internal static class SnapshotLimits
{
    private static readonly string[] Queries =
        [CaptureProperties.SelectOverrides.Name, "snapshot.collection.filter.overrides"];

    /// <param name="names">A table's full name, and its name in the capture's lists.</param>
    /// <exception cref="ConnectorException">A copy of the table would write other rows than a snapshot.</exception>
    public static void RequireNone(ConnectorConfig capture, params string[] names)
    {
        var included = capture.Regexes(SnapshotProperties.IncludeCollectionList);
        var isLeftOut = included.Count > 0 && !included.Any(pattern => names.Any(pattern.IsMatch));
        if ((isLeftOut ? SnapshotProperties.IncludeCollectionList.Name : Array.Find(Queries, Lists)) is { } limit)
            throw new ConnectorException(
                $"table {names[0]} needs a copy, which would ignore {limit} and write all of its rows",
                "choose what to copy with the pipeline's --where, --exclude or --mask, remove that property from "
                + $"connector {capture.Name}, and resume the pipeline");

        bool Lists(string property) => ConfigText.Items(capture.All.GetValueOrDefault(property, ""))
            .Intersect(names, StringComparer.OrdinalIgnoreCase).Any();
    }
}
