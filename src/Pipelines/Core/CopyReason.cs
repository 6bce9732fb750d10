namespace Millrace.Pipelines.Core;

/// <summary>Why a table is copied: an entry of <see cref="CopyReasons"/>, perhaps with a detail. Immutable.</summary>
/// <param name="Code">Published and stored, so it never changes.</param>
/// <param name="Clause">For people only. "It" is the table, unless the clause begins with a migration.</param>
public sealed record CopyReason(string Code, string Clause)
{
    /// <summary>What a user can do to avoid such a copy, in Markdown.</summary>
    public string Advice { get; init; } = "";

    /// <summary>Whether only columns have changed, so that the reader still has each row under its key.</summary>
    internal bool KeepsRows => Code == CopyReasons.WiderValue.Code
        || Code == CopyReasons.ReusedName.Code || Code == CopyReasons.Republished.Code;

    /// <summary>Adds what only this case has, such as a column's name or a server's message.</summary>
    public CopyReason Because(string detail) => this with { Clause = $"{Clause}, because {detail}" };

    /// <summary>A clause with its code, as terminals and the console show it.</summary>
    public static string Shown(string clause, string? code) => code is null ? clause : $"{clause} [{code}]";
}
