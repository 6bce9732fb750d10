using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

// The extension ltree, whose paths arrive as text.
public static partial class Functions
{
    private static SqlType Tree => SqlType.Other("ltree");

    /// <summary>Returns null for any other call.</summary>
    private static Expr? TreeCall(string name, Expr[] args)
    {
        // A query of an earlier release has these operators of text.
        if (!Array.Exists(args, arg => arg.Type.OtherName is "ltree" or "lquery") || Meaning.Current.IsReleased)
            return null;
        return (name, args) switch
        {
            ("=" or "<>", [_, _]) when !args.Any(IsArray) => Comparison(name, AsText(args)),
            ("<@", [var low, var high]) => TreeCall("@>", [high, low]),
            ("@>", [_, _]) when !args.All(IsArray) => AnyPair(() => IsAncestor),
            ("~", [{ Type.OtherName: "lquery" } pattern, { Type.OtherName: "ltree" } path]) =>
                TreeCall(name, [path, pattern]),
            ("~" or "?", [_, _]) => AnyPair(Matcher),
            ("||", [_, _]) when !args.Any(IsArray) =>
                Path(AsText(args), a => [.. LabelsOf(a[0]), .. LabelsOf(a[1])]),
            ("nlevel", [{ Type.Kind: TypeKind.Text }]) =>
                Expr.Call(name, SqlType.Integer, args, Strict(path => Datum.Of(LabelsOf(path).Length))),
            ("index", [_, _]) when !args.Any(IsArray) => Expr.Call(name, SqlType.Integer, AsText(args), all => Strict(
                all, a => Datum.Of(a[1].Bytes.IsEmpty ? -1 : LabelsOf(a[0]).AsSpan().IndexOf(LabelsOf(a[1]))))),
            ("subpath", [{ Type.Kind: TypeKind.Text }, _, .. { Length: <= 1 }]) => Path(
                [args[0], .. args[1..].Select(it => it.Expect(SqlType.Integer, "a position"))],
                a => Subpath(LabelsOf(a[0]), a[1].Long, a.Length > 2 ? a[2].Long : int.MaxValue)),
            _ => null,
        };

        Expr Path(Expr[] operands, Func<Datum[], string[]> labels) => Collations.Labeled(
            Expr.Call($"ltree {name}", Tree, operands, all => Strict(all, a => Datum.Of(string.Join('.', labels(a))))),
            Tree.Collation);

        Expr? AnyPair(Func<Func<Datum, Datum, bool>> newTest) => args.Any(it => !it.Typed().Type.IsCollatable) ? null
            : Expr.Call($"ltree {name}", SqlType.Boolean, [.. args.Select(it => Flattened(it.Typed()))], all =>
            {
                var test = newTest();
                return Strict(all, a => Datum.Of(Each(a[0]).Any(one => Each(a[1]).Any(other => test(one, other)))));
            });

        static Datum[] Each(Datum value) => value.Kind != DatumKind.List ? [value]
            : value.Items.Any(it => it.IsNull) ? throw NullArgument("an array of paths must have no NULL")
            : value.Items;
    }

    private static string[] LabelsOf(Datum path) => path.Text.Split('.', StringSplitOptions.RemoveEmptyEntries);

    private static bool IsAncestor(Datum high, Datum low) =>
        high.Bytes.IsEmpty
        || (low.Bytes.StartsWith(high.Bytes) && low.Bytes[high.Bytes.Length..] is [] or [(byte)'.', ..]);

    private static string[] Subpath(string[] labels, long offset, long length)
    {
        var start = offset < 0 ? labels.Length + offset : offset;
        var end = length < 0 ? labels.Length + length : Math.Min(labels.Length, start + length);
        return start >= 0 && start < labels.Length && start <= end ? labels[(int)start..(int)end]
            : throw Invalid("the positions are outside the path");
    }

    /// <summary>Matches an lquery as a regular expression, in which each label ends with a dot.</summary>
    private static Func<Datum, Datum, bool> Matcher()
    {
        var compiled = Remembering(
            pattern => new Regex(
                $@"\A{string.Concat(pattern.Split('.').Select(Level))}\z", RegexOptions.NonBacktracking));
        return (path, pattern) => compiled(pattern).IsMatch(path.Bytes.IsEmpty ? "" : $"{path.Text}.");

        static string Level(string level)
        {
            if (TreeLevel().Match(level) is not { Success: true, Groups: var parts })
                throw SqlException.Unsupported($"\"{level}\" in an lquery");
            var labels = parts["labels"].Value;
            var count = parts["count"].Success ? parts["count"].Value.Replace("{,", "{0,") : labels == "*" ? "*" : "";
            return $@"(?:(?:{labels.Replace("*", "[^.]*")})\.){count}";
        }
    }

    [GeneratedRegex(@"\A(?<labels>\*|[\w-]+\*?(\|[\w-]+\*?)*)(?<count>\{([0-9]|[0-9]?,|[01]?,[1-9])\})?\z")]
    private static partial Regex TreeLevel();
}
