using System.Diagnostics.CodeAnalysis;
using Millrace.Connect.Copying;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>Which tables can have a mode, and which of their migrations need no copy. Pure.</summary>
internal static class ModeLimits
{
    private const Alterations InPlace = Alterations.OfColumns | Alterations.RespellKey | Alterations.DropTable;

    /// <summary>A fill in place would give earlier versions a value that they never had.</summary>
    /// <param name="isShared">Whether other sources may still write a renamed column under its former name.</param>
    public static CopyReason? CopyReasonAfter(Migration migration, bool isShared)
    {
        var unfollowed = migration.Changes & (isShared ? ~InPlace | Alterations.RenameColumn : ~InPlace);
        return unfollowed == Alterations.None ? null : CheapestStep.ReasonFor(unfollowed);
    }

    /// <param name="obstacle">Why the table cannot have the mode, as a clause.</param>
    public static bool TryGetColumns(string mode, DescribedTable table,
        [NotNullWhen(true)] out RetainedColumns? columns, [NotNullWhen(false)] out string? obstacle)
    {
        columns = null;
        obstacle = "the source does not describe its columns";
        if (table is not { Creation.After: { } definition, Row: { } row })
            return false;
        obstacle = ObstacleOf(mode, definition, row);
        if (obstacle is not null)
            return false;
        columns = RetainedColumns.Of(definition, row);
        return true;
    }

    /// <summary>Why a table cannot have a mode, as a clause; null if it can.</summary>
    public static string? ObstacleOf(string mode, TableDefinition table, Schema row)
    {
        if (RuleNeeds.Modes.LackIn(table) is { } lack)
            return lack;
        if (table.Key.Any(name => row.IndexOf(name) < 0 || table.Find(name)?.IsMasked == true))
            return "its key is hidden";
        foreach (var (name, schema) in row.Fields ?? [])
        {
            if (ModeLayout.Reserves(mode, name))
                return $"the pipeline needs the name of its column {name}";
            if (table.Key.Contains(name) && schema.Logical.Kind is LogicalKind.Json or LogicalKind.Interval)
                return $"equal values of its key's column {name} can have different texts";
            if (!StoredFields.CanRead(schema) || table.Find(name) is null)
                return $"the values of its column {name} cannot be read back from a target";
        }

        return null;
    }
}
