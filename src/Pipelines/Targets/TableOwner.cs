using Millrace.Connect;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Targets;

/// <summary>Another pipeline, which has claimed a table in the target.</summary>
/// <param name="Place">The table's name in the target.</param>
/// <param name="Source">The URL of the pipeline's source; null if that is not known.</param>
/// <param name="Removal">How a user removes the claim, such as "run in this target: DELETE ...".</param>
internal sealed record TableOwner(string Place, string Pipeline, string? Source, string Removal)
{
    private const int MaxNameLength = 63;

    /// <summary>Says why a pipeline must not copy a table to this place.</summary>
    /// <param name="exists">Whether that pipeline exists, so that the remedy is to alter it.</param>
    public Finding RefusalOf(JournalTable table, string pipeline, bool exists)
    {
        var ownName = $"{pipeline}_{table.Name}".Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_');
        var rename = new CommandOption("--rename",
            $"{CommandOption.PatternOf($"{table.Schema}.{table.Name}")}={string.Concat(ownName.Take(MaxNameLength))}");
        return new Finding("table_owned",
            $"the target's table {Place} belongs to pipeline {Pipeline}"
                + (Source is { Length: > 0 } ? $", which copies {Source}" : ""),
            (exists ? "run " + Remedy.Command(RemedyCommand.Alter, pipeline, rename) : $"give {rename}")
                + " for a table of its own, leave the table out with --exclude, or use another database. To take the "
                + $"table over, delete pipeline {Pipeline}. If that is gone or has another target, {Removal}");
    }
}
