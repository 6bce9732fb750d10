using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>A table with a mode as the target's own copy gets it. Immutable.</summary>
/// <param name="AtMicros">When the first versions begin; null if the target has versions, and so gets no rows.</param>
internal sealed record FirstVersions(ModeLayout Layout, long? AtMicros) : ITableLayout
{
    public DescribedTable Describe(DescribedTable table) => Layout.Describe(table);

    public Func<TypedChange, ChangeEntry>? NewLoader()
    {
        var reader = new VersionReader(Layout);
        return AtMicros is { } start
            ? read => Layout.Table.UpsertOf(Layout.RowOf(reader.ReadCopied(read, start))) : null;
    }
}
