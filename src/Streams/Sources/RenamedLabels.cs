using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>
/// A view in PostgreSQL keeps its meaning when a label of an enum is renamed. Here a view is text, so its constants of
/// that enum are rewritten. Text with the same spelling stays.
/// </summary>
internal static class RenamedLabels
{
    /// <summary>No database has this label, so a query fails with it exactly where a label is needed.</summary>
    private const string NoLabel = "\0";

    public static Catalog Follow(Catalog before, Catalog after, string source)
    {
        var known = before.Entries[source].Capture!.Types ?? [];
        var renamings = (after.Entries[source].Capture!.Types ?? []).Skip(known.Count)
            .SelectMany(now => known.LastOrDefault(it => it.Key == now.Key) is { } old ? Between(old, now) : [])
            .ToList();
        if (renamings.Count == 0)
            return after;
        var broken = before.Entries.Values.Where(it => it.HasQuery && before.RelationOf(it).Problem is null
            && after.RelationOf(after.Entries[it.Name]).Problem is not null).ToList();
        return broken.Aggregate(after, (all, view) =>
            all.With(view.Name, all.Entries[view.Name] with { Sql = Rewritten(view, renamings, before) }));
    }

    /// <summary>A label cannot be dropped, so one that is gone has become the new one in its place.</summary>
    private static IEnumerable<Renaming> Between(SourceType old, SourceType now)
    {
        var before = Parser.ParseType(old.Type).Labels ?? [];
        var after = Parser.ParseType(now.Type).Labels ?? [];
        var kept = before.Intersect(after).ToHashSet();
        var added = ByPlace(after);
        return ByPlace(before).Where(gone => gone.Count() == added[gone.Key].Count())
            .SelectMany(gone => gone.Zip(added[gone.Key], (from, to) => new Renaming(old.Type, from, to)));

        ILookup<int, string> ByPlace(IReadOnlyList<string> labels) => labels.Except(kept)
            .ToLookup(label => labels.TakeWhile(it => it != label).Count(kept.Contains));
    }

    private static string Rewritten(CatalogEntry view, List<Renaming> renamings, Catalog before)
    {
        var constants = new Stack<Token>();
        for (var lexer = new Lexer(view.Sql); lexer.Next() is { Kind: not TokenKind.End } token;)
        {
            if (token.Kind == TokenKind.String && renamings.Exists(it => it.From == token.Text))
                constants.Push(token);
        }
        var sql = view.Sql;
        foreach (var constant in constants)
        {
            var error = ErrorOf(view with { Sql = Replaced(view.Sql, constant, NoLabel) }, before);
            if (renamings.Find(it => it.From == constant.Text && error.Contains(it.Type, StringComparison.Ordinal))
                is { } renaming)
                sql = Replaced(sql, constant, renaming.To);
        }
        return sql;
    }

    private static string ErrorOf(CatalogEntry view, Catalog catalog)
    {
        try
        {
            return catalog.RelationOf(view).Problem?.Message ?? "";
        }
        catch (SqlException e)
        {
            return e.Message;
        }
    }

    private static string Replaced(string sql, Token constant, string text) =>
        sql[..constant.At.Offset] + SqlText.Quote(text) + sql[constant.EndOffset..];

    /// <param name="Type">The enum before the change, as errors name it.</param>
    private sealed record Renaming(string Type, string From, string To);
}
