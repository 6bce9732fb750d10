using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>format, and the functions that quote text for SQL.</summary>
public static partial class Functions
{
    private const string NamePattern = """(?>\s*(?<name>"([^"]|"")+"|[A-Za-z_\x80-\uFFFF][\w$\x80-\uFFFF]*)\s*)""";

    /// <summary>The keywords of PostgreSQL that are not allowed as every kind of name.</summary>
    private static HashSet<string> Keywords => field ??= [.. """
        all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case
        cast char character check coalesce collate collation column concurrently constraint create cross
        current_catalog current_date current_role current_schema current_time current_timestamp current_user dec
        decimal default deferrable desc distinct do else end except exists extract false fetch float for foreign freeze
        from full grant greatest group grouping having ilike in initially inner inout int integer intersect interval
        into is isnull join lateral leading least left like limit localtime localtimestamp national natural nchar none
        normalize not notnull null nullif numeric offset on only or order out outer overlaps overlay placing position
        precision primary real references returning right row select session_user setof similar smallint some substring
        symmetric table tablesample then time timestamp to trailing treat trim true union unique user using values
        varchar variadic verbose when where window with xmlattributes xmlconcat xmlelement xmlexists xmlforest
        xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable
        """.Split([' ', '\n'], StringSplitOptions.TrimEntries)];

    /// <summary>Binds one of these functions; null for any other.</summary>
    private static Expr? QuotingCall(string name, Expr[] args) => (name, args) switch
    {
        ("format", [var pattern, .. var values]) => Expr.Call(name, SqlType.Text,
            [TextArgument(pattern, name), .. values.Select(AsOutput)], all => Lax(all, Format)),
        ("quote_ident", [var text]) =>
            Expr.Call(name, SqlType.Text, [TextArgument(text, name)], Strict(a => Datum.Of(QuotedName(a.Text)))),
        ("quote_literal", [_]) => Expr.Call(name, SqlType.Text, AsText(args), Strict(a => Datum.Of(QuotedValue(a)))),
        ("quote_nullable", [_]) =>
            Expr.Call(name, SqlType.Text, AsText(args), all => row => Datum.Of(QuotedValue(all[0](row)))),
        _ => null,
    };

    /// <summary>Splits a qualified name. Unless it is strict, anything may follow the last name.</summary>
    private static Datum ParseName(Datum text, bool isStrict)
    {
        var match = QualifiedName().Match(text.Text);
        if (!match.Success || (isStrict && match.Length < text.Text.Length))
            throw Invalid($"string is not a valid identifier: \"{text.Text}\"");
        return Datum.Of([.. match.Groups["name"].Captures.Select(name => Datum.Of(name.Value[0] == '"'
            ? name.Value[1..^1].Replace("\"\"", "\"")
            : string.Concat(name.Value.Select(c => char.IsAscii(c) ? char.ToLowerInvariant(c) : c))))]);
    }

    private static string QuotedName(string name) => name is [(>= 'a' and <= 'z') or '_', ..]
        && name.All(c => c is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '_') && !Keywords.Contains(name)
        ? name : SqlType.Quote(name);

    private static string QuotedValue(Datum text) => text.IsNull ? "NULL" : !text.Bytes.Contains((byte)'\\')
        ? SqlText.Quote(text.Text) : "E" + SqlText.Quote(text.Text.Replace(@"\", @"\\"));

    /// <param name="args">The pattern, and the values as text.</param>
    private static Datum Format(Datum[] args)
    {
        if (args[0].IsNull)
            return default;
        var used = 0;
        return Datum.Of(Specifier().Replace(args[0].Text, match =>
        {
            if (match.Value == "%%")
                return "%";
            var parts = match.Groups;
            if (!parts["type"].Success)
                throw Invalid("a specifier of format must end in s, I or L; write %% for a percent sign");
            var width = parts["width"].Success ? Number(parts["width"].Value) : 0;
            if (parts["star"].Success && Argument(parts["widthAt"]) is { IsNull: false } given)
                width = Number(given.Text);
            var value = Argument(parts["at"]);
            var text = parts["type"].Value switch
            {
                "s" => value.IsNull ? "" : value.Text,
                "L" => QuotedValue(value),
                _ => value.IsNull ? throw NullArgument("NULL cannot be formatted as a name") : QuotedName(value.Text),
            };
            Limited(Encoding.UTF8.GetByteCount(text));
            var padding = new string(' ', Limited(Math.Max(0, Math.Abs((long)width) - text.EnumerateRunes().Count())));
            return width < 0 || parts["left"].Success ? text + padding : padding + text;
        }));

        Datum Argument(Group position)
        {
            used = position.Success ? Number(position.Value) : used + 1;
            return used >= 1 && used < args.Length ? args[used] : throw Invalid($"format has no argument {used}");
        }

        static int Number(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number
            : throw Invalid($"a width or a position in format is no integer: {text}");
    }

    [GeneratedRegex(@"\A(" + NamePattern + @"\.)*" + NamePattern + @"(?!\.)")]
    private static partial Regex QualifiedName();

    [GeneratedRegex(@"%%|%(((?<at>[0-9]+)\$)?(?<left>-)*((?<width>[0-9]+)|(?<star>\*)((?<widthAt>[0-9]+)\$)?)?"
        + "(?<type>[sIL]))?")]
    private static partial Regex Specifier();
}
