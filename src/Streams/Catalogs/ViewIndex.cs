using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>An index of a materialized view or of a source's table.</summary>
public sealed record ViewIndex(string Name, IReadOnlyList<string> Columns)
{
    /// <summary>One for each column; null in the indexes of releases up to 0.3.0.</summary>
    public IReadOnlyList<IndexPart>? Parts { get; init; }

    internal IReadOnlyList<IndexPart> AllParts() => Parts ?? [.. Columns.Select(_ => new IndexPart())];

    /// <summary>Follows renamed columns. Returns null if one of its columns is dropped.</summary>
    internal ViewIndex? After(IEnumerable<Alteration> alterations)
    {
        var index = this;
        foreach (var change in alterations.Where(it => it.Type is null))
        {
            if (!index.Columns.Contains(change.Column))
                continue;
            if (change.NewName is not { } name)
                return null;
            index = index with
            {
                Columns = [.. index.Columns.Select(column => column == change.Column ? name : column)],
                Parts = [.. index.AllParts().Select(part => part.Renamed(change.Column, name))],
            };
        }
        return index;
    }
}

/// <param name="Expression">What is computed from the column; null for the column itself.</param>
public sealed record IndexPart(string? Expression = null, bool IsDescending = false, bool NullsFirst = false)
{
    internal string Describe(string column) => (Expression ?? column) + (IsDescending ? " DESC" : "")
        + (NullsFirst == IsDescending ? "" : NullsFirst ? " NULLS FIRST" : " NULLS LAST");

    internal IndexPart Renamed(string column, string name)
    {
        if (Expression is not { } text)
            return this;
        foreach (var start in PlacesIn(Parser.ParseExpression(text)).OrderDescending())
            text = text[..start] + SqlType.Quote(name) + text[(start + new Lexer(text[start..]).Next().EndOffset)..];
        return this with { Expression = text };

        IEnumerable<int> PlacesIn(Term term) =>
            term.Kind == TermKind.Name && term.Text == column ? [term.At.Offset] : term.Args.SelectMany(PlacesIn);
    }
}
