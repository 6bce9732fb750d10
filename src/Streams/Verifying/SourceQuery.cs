using System.Text;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Verifying;

/// <summary>
/// Writes a view's query for its source's database. Tables get the names that they have there. Inner views become WITH
/// queries, since the database may lack them or have stale rows. Functions that were not imported become subqueries.
/// </summary>
/// <param name="tables">By their names here.</param>
internal sealed class SourceQuery(Catalog catalog, IReadOnlyDictionary<string, TableOrigin> tables)
{
    private readonly Dictionary<string, string> _names = [];
    private readonly List<string> _with = [];

    /// <exception cref="SqlException">A call cannot be written as a subquery.</exception>
    public string Of(CatalogEntry view)
    {
        var name = NameOf(view);
        var columns = catalog.RelationOf(view).Columns.Select(
            it => it.Type.Leaf.Kind == TypeKind.Struct
                ? $"to_jsonb({SqlType.Quote(it.Name)})" : SqlType.Quote(it.Name));
        return $"WITH {string.Join(", ", _with)} SELECT {string.Join(", ", columns)} FROM {name}";
    }

    private string NameOf(CatalogEntry view)
    {
        if (_names.TryGetValue(view.Name, out var known))
            return known;
        var text = new SourceText(view.Sql);
        var start = text.Find(0, "as") + 1;
        var query = Written(Read(view, text), start, text.Find(start, "emit"));
        var name = _names[view.Name] = $"\"millrace {_with.Count}\"";
        var columns = catalog.RelationOf(view).Columns.Select(it => SqlType.Quote(it.Name));
        _with.Add($"{name} ({string.Join(", ", columns)}) AS NOT MATERIALIZED ({query})");
        return name;
    }

    /// <summary>Only binding can tell the name of a relation from that of a WITH query.</summary>
    private Definition Read(CatalogEntry entry, SourceText text)
    {
        var written = new List<Name>();
        Parser.Parse(entry.Sql, name =>
        {
            written.Add(name with { Target = entry.Bindings?.GetValueOrDefault(name.Written) });
            return null;
        });
        var bound = new HashSet<(Position, string)>();
        var context = catalog.Context;
        var uses = Definitions.Of((CreateStatement)entry.Parse(), entry, context with { Find = Find }).Uses;
        var used =
            from name in written
            from target in bound.Contains((name.At, name.Text)) ? [catalog.Require(name)]
                : catalog.Overloads[$"{name}"].Where(it => uses.Contains(it.Name))
            select (name.At.Offset, target);
        return new Definition(entry, text, used.Distinct().ToLookup(it => it.Offset, it => it.target));

        Relation? Find(Name name)
        {
            bound.Add((name.At, name.Text));
            return context.Find(name);
        }
    }

    private string Written(Definition of, int start, int end)
    {
        var text = of.Text;
        var sql = new StringBuilder();
        for (var at = start; at < end && sql.Length <= Limits.TextLength;)
        {
            sql.Append(text.Gap(at));
            var isOnly = text.Is(at, "only") && of.Used[text[at + 1].At.Offset].Any(it => it.Kind == ObjectKind.Table);
            at += isOnly ? 1 : 0;
            var targets = of.Used[text[at].At.Offset].ToList();

            // The text names the database's table, which is what a completed one stands for.
            if (targets is not [var target, ..] || CompletedTables.IsOne(target) || text.Is(at - 1, "::", "as"))
            {
                sql.Append(text[at].Kind == TokenKind.Parameter ? SqlType.Quote(text.Spelling(at)) : text.Spelling(at));
                at++;
                continue;
            }
            var isAlone = text.Is(at - 1, "table");
            while (text.Is(at + 1, "."))
                at += 2;
            var alias = SqlType.Quote(text[at++].Text);
            var hasAlias = text.Is(at, "as") || text[at].Kind == TokenKind.QuotedName
                || (text.IsName(at) && !Parser.IsReserved(text[at].Text));
            sql.Append(target.Kind == ObjectKind.Function ? CallOf(targets, of, ref at)
                : RelationOf(target, of, isAlone, isOnly) + (hasAlias || isAlone ? "" : $" AS {alias}"));
        }
        return sql.Length <= Limits.TextLength ? sql.ToString() : throw SqlException.Unsupported("so long a query");
    }

    /// <summary>A subquery gives a relation the columns that the text knows, but hides its key from GROUP BY.</summary>
    private string RelationOf(CatalogEntry entry, Definition reader, bool isAlone, bool isOnly)
    {
        var origin = tables.GetValueOrDefault(entry.Name);
        var name = (isOnly ? "ONLY " : "") + (origin?.Name ?? NameOf(entry));
        var relation = catalog.RelationOf(entry);
        var generation = reader.Entry.Kind == ObjectKind.Function
            ? Catalog.FunctionOf(reader.Entry).Generation : reader.Entry.Generation;
        var seen = relation.ColumnsIn?.Invoke(generation)?.Columns
            ?? [.. relation.Columns.Select((it, i) => new SeenColumn(i, it.Name))];
        var isUnchanged = origin?.Filter is null && seen.All(it => it.Name == relation.Columns[it.Index].Name);
        if (isUnchanged && (isAlone || reader.Text.Has("group")))
            return name;
        var columns = seen.Select(
            it => $"{SqlType.Quote(relation.Columns[it.Index].Name)} AS {SqlType.Quote(it.Name)}");
        return $"(SELECT {string.Join(", ", columns)} FROM {name} WHERE {origin?.Filter ?? "true"}\n)";
    }

    /// <param name="at">The call's parenthesis, and afterwards the first token that is not written yet.</param>
    private string CallOf(List<CatalogEntry> overloads, Definition caller, ref int at)
    {
        var function = Catalog.FunctionOf(overloads[0]);
        var name = SqlType.Quote(function.BareName);
        if (overloads.TrueForAll(it => it.ImportedFrom is not null))
            return $"{SqlType.Quote(overloads[0].Schema ?? SchemaNames.Public)}.{name}";
        var text = caller.Text;
        var close = text.Find(at + 1, ")");

        // In a subquery, these would be computed over its one row.
        var needsOuterRows = Enumerable.Range(at, close - at).Any(i => text.Is(i, "over")
            || (text.Is(i, "count", "sum") && text.Is(i + 1, "(") && !text.IsName(i + 2)));
        var arguments = new List<string>();
        for (at++; at < close; at = text.Find(at, ",", ")") + 1)
            arguments.Add(Written(caller, at, text.Find(at, ",", ")")));
        at = close + 1;
        if (needsOuterRows || overloads.Count > 1 || arguments.Count != function.Parameters.Count
            || function is not { ReturnsSet: false, Fold: null, Results: [var result] })
            throw SqlException.Unsupported($"this call of {function.Name}, which only this server has,");
        var values = function.Parameters
            .SelectMany((it, i) => new[] { it.Name, $"${i + 1}" }.Where(alias => alias != "")
            .Select(alias => $"CAST({arguments[i]} AS {it.Type}) AS {SqlType.Quote(alias)}"));
        return $"(SELECT CAST((SELECT * FROM ({BodyOf(overloads[0])}) AS body LIMIT 1) AS {result.Type}) "
            + $"FROM (SELECT {string.Join(", ", values)}) AS {name}"
            + (function.IsStrict ? $" WHERE {name}.* IS NOT NULL)" : ")");
    }

    private string BodyOf(CatalogEntry function)
    {
        var text = new SourceText(function.Sql);
        var start = text.Find(0, "as", "return", "atomic");
        if (text.Is(start, "as"))
        {
            // The parser gives the tokens of a quoted body the places that follow its opening quote.
            var opening = text.Spelling(start + 1) is ['$', ..] quoted ? quoted.IndexOf('$', 1) + 1 : 1;
            text = new SourceText(new string(' ', text[start + 1].At.Offset + opening) + text[start + 1].Text);
            start = 0;
        }
        start += text.Is(start, "atomic") ? 1 : 0;
        var isValue = text.Is(start, "return");
        return (isValue ? "SELECT " : "")
            + Written(Read(function, text), isValue ? start + 1 : start, text.Find(start, ";"));
    }

    /// <param name="Used">What the names stand for, by their offsets.</param>
    private sealed record Definition(CatalogEntry Entry, SourceText Text, ILookup<int, CatalogEntry> Used);
}
