using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>Finds what makes a table's queries and its change table disagree, or its copy block writers. Pure.
/// </summary>
internal sealed class ReadChecks(SourceContext context, DatabaseState state)
{
    private const string RowSecurity = "row_security", Collation = "column_collation";

    private readonly string _use = $"USE {TSql.Name(state.Name)};", _user = TSql.Name(state.User);

    public IEnumerable<Finding> Of(IReadOnlyList<CaptureInstance> instances)
    {
        foreach (var instance in instances)
        {
            foreach (var finding in new[] { OfMasks(instance), OfPolicy(instance), OfCodePages(instance) })
            {
                if (finding is not null)
                    yield return finding;
            }
        }

        if (instances.Count > 0 && !state.SeesPolicies)
            yield return new("definition_privilege", $"user {state.User} cannot see whether a security policy hides "
                + $"rows of {state.Name} from its snapshots", $"{_use} GRANT VIEW DEFINITION TO {_user};")
            { Severity = Severity.Hint };
        var unordered = instances.Where(it => !it.HasKeyOrder).Select(it => it.Table.FullName).ToList();
        if (unordered.Count > 0 && state is { AllowsSnapshots: false, AlwaysReadsVersions: false })
            yield return new("snapshot_blocks_writers", $"{NameList.Of(unordered)} cannot be read in ranges of a key, "
                + "so some writes wait for as long as a snapshot's reader does",
                $"ALTER DATABASE {TSql.Name(state.Name)} SET ALLOW_SNAPSHOT_ISOLATION ON;")
            { Severity = Severity.Hint };
    }

    /// <summary>Returns null if the user's queries return the values of all selected columns.</summary>
    public Finding? OfMasks(CaptureInstance instance)
    {
        var table = instance.Table;
        var masked = context.Tables.Selected(table, instance.Masked).Union(table.Key.Intersect(instance.Masked));
        if (NameList.Of(masked) is not [_, ..] names)
            return null;
        var takesSnapshots = context.Config[SnapshotProperties.Mode] != "no_data";
        return new("masked_columns", $"dynamic data masking hides {names} of {table.FullName} from user {state.User}, "
            + "so a snapshot would get masks", $"exclude those columns, or: {_use} GRANT UNMASK TO {_user};")
        {
            Severity = takesSnapshots ? Severity.Error : Severity.Hint,
            IsWrong = takesSnapshots,
            Table = table.FullName,
        };
    }

    /// <summary>No catalog says which rows a predicate passes, so the user decides.</summary>
    private Finding? OfPolicy(CaptureInstance instance) => !instance.HasRowPolicy ? null : Finding.Wrong(
        RowSecurity, instance.Table.FullName, $"a security policy filters {instance.Table.FullName} even for its "
        + "owner, so snapshots and comparisons may lack rows that the changes have",
        $"let its predicate pass all rows if USER_NAME() = {TSql.Text(state.User)}, read the table again, and "
        + SourceRemedies.Accept(context.Config, RowSecurity, instance.Table.FullName));

    /// <summary>The capture job passes text through variables, which have the database's code page.</summary>
    private Finding? OfCodePages(CaptureInstance instance)
    {
        var foreign = instance.Columns.Where(column => column.Type is "char" or "varchar"
            && column.CodePage is not null && column.CodePage != state.CodePage).Select(column => column.Name);
        return context.Tables.Selected(instance.Table, foreign) is not [_, ..] names ? null : Finding.Wrong(
            Collation, instance.Table.FullName, $"{NameList.Of(names)} of {instance.Table.FullName} has another code "
            + "page than its database, so the change table may garble text that is not ASCII",
            "change the type to nchar or nvarchar. If the text is all ASCII, "
            + SourceRemedies.Accept(context.Config, Collation, instance.Table.FullName));
    }
}
