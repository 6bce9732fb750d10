using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>Checks a change after which a capture has columns that some of its readers hide.</summary>
internal static class SharedColumns
{
    /// <summary>Returns the warnings about the tables' topics, which have all that their readers take.</summary>
    /// <exception cref="PipelineException">A reader could not hide a column.</exception>
    public static List<Finding> Check(
        SourceScheme scheme, IReadOnlyDictionary<string, string> before, ConnectorConfig after, StoredPipeline altered)
    {
        var readers = ReaderLists.ReadersIn(after.Given).ToList();
        var hidden = readers.SelectMany(it => ReaderLists.HiddenOnlyBy(after.Given, it)).Distinct().ToList();
        if (hidden.Count > 0 && ReaderConfigs.MaskObstacleOf(scheme, after) is { } obstacle)
            throw new PipelineException(RefusalKind.Conflict,
                $"the readers of connector {after.Name} cannot differ in {NameList.Of(hidden)}, because {obstacle}",
                altered.IsOfSql ? "create another source with the new options"
                : $"delete pipeline {altered.Name}, and create it under another --name with the new options and "
                + "--adopt, which keeps the target's rows");
        if (!after[JournalProperties.WritesTopics])
            return [];
        var topics = ReaderLists.PropertiesFor(after.Given, after.Name);
        RequireStreamsMasks(topics, altered.Record);
        var own = ReaderLists.ShownAgainst(topics, altered.Name).ToList();
        var ofOthers = readers.SelectMany(it => ReaderLists.ShownAgainst(topics, it)
            .Except(ReaderLists.ShownAgainst(ReaderLists.PropertiesFor(before, after.Name), it))).Except(own).ToList();
        List<Finding> found =
            [.. Warn(own, "still show", "this one hides"), .. Warn(ofOthers, "now show", "another one hides")];
        var sharesTopics =
            altered.Status is { IsStream: true, HasOwnTopics: false } && altered.Record.Served.Count() > 1;
        if (sharesTopics && altered.OtherReader is { } other)
            found.Add(new Finding("tables_in_topics",
                $"{other} shares connector {after.Name}, so the topics also get each table that it takes",
                "to end a table's events, leave the table out in each pipeline and source")
            { Severity = Severity.Hint });
        return found;

        IEnumerable<Finding> Warn(List<string> columns, string verb, string subject) => columns.Count == 0 ? [] :
        [
            new Finding("column_in_topics",
                $"the readers of connector {after.Name} share the tables' topics, which {verb} "
                + $"{NameList.Of(columns)} although {subject} that",
                "restrict who may read the topics, or hide the column in each pipeline and source that has its table")
            { Severity = Severity.Hint },
        ];
    }

    /// <summary>A stream has only the topics, so a mask that they lack would hide nothing.</summary>
    private static void RequireStreamsMasks(IReadOnlyDictionary<string, string> topics, CaptureRecord record)
    {
        foreach (var stream in record.Served.Where(it => it.Value.Target is StreamScheme).Select(it => it.Key))
        {
            if (ReaderLists.ShownAgainst(topics, stream).ToList() is [_, ..] shown)
                throw new PipelineException(RefusalKind.Conflict,
                    $"the topics of stream {stream} would show {NameList.Of(shown)}, which the stream hides, because "
                    + $"another reader of connector {record.Name} takes that",
                    "hide a column in the stream last, and show it there first. Or create a stream with another "
                    + "--name and its own options");
        }
    }
}
