using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>Checks a change after which a capture has columns that some of its readers hide.</summary>
internal static class SharedColumns
{
    /// <summary>Returns the warnings about the tables' topics, which have all that the capture has.</summary>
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
        var own = ReaderLists.ShownAgainst(after.Given, altered.Name).ToList();
        var ofOthers = readers.SelectMany(it => ReaderLists.ShownAgainst(after.Given, it)
            .Except(ReaderLists.ShownAgainst(before, it))).Except(own).ToList();
        return [.. Warn(own, "still show", "this one hides"), .. Warn(ofOthers, "now show", "another one hides")];

        IEnumerable<Finding> Warn(List<string> columns, string verb, string subject) => columns.Count == 0 ? [] :
        [
            new Finding("column_in_topics",
                $"the readers of connector {after.Name} share the tables' topics, which {verb} "
                + $"{NameList.Of(columns)} although {subject} that",
                "restrict who may read the topics, or hide the column in each pipeline and source that has its table")
            { Severity = Severity.Hint },
        ];
    }
}
