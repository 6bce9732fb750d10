using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The calls that PostgreSQL writes into a view's definition for other syntax, and those of types.</summary>
public static partial class Functions
{
    /// <summary>A text's cast to bit(n) and then to an integer, by which views make a number of a hash.</summary>
    /// <param name="count">Null for all bits of the text.</param>
    internal static Expr IntegerOfBits(Expr text, int? count, SqlType type)
    {
        var isLong = type.Kind == TypeKind.BigInt;
        return Expr.Call($"bits{count}", type, [TextArgument(text, "a cast to bit")], Strict(a =>
        {
            var bits = a.Text switch
            {
                ['x' or 'X', .. var hex] when hex.All(char.IsAsciiHexDigit) =>
                    string.Concat(hex.Select(digit => $"{Convert.ToInt32($"{digit}", 16):b4}")),
                ['b' or 'B', .. var binary] => binary,
                var binary => binary,
            };
            var length = count ?? bits.Length;
            if (length > (isLong ? 64 : 32))
                throw Casts.OutOfRange(type);
            var value = bits.AsSpan().ContainsAnyExcept('0', '1') ? throw SqlText.Invalid(a.Bytes, type)
                : Convert.ToInt64(bits.PadRight(length, '0')[..length].PadLeft(1, '0'), 2);
            return Datum.Of(isLong ? value : unchecked((int)value));
        }));
    }

    /// <summary>Returns null for any other call.</summary>
    private static Expr? SpelledCall(string name, Expr[] args) => (name, args) switch
    {
        ("similar_to_escape", [var pattern]) => Call(name, pattern, TextOf(@"\")),
        ("similar_escape", [var pattern, var escape]) =>
            Call("similar_to_escape", pattern, Call("coalesce", escape, TextOf(@"\"))),
        ("like_escape", [_, _]) => Expr.Call(name, SqlType.Text, Array.ConvertAll(args, it => TextArgument(it, name)),
            all => Strict(all, a => WithBackslashes(a[0].Text, a[1].Text))),

        // The extension citext overloads only strpos.
        ("position" or "position in", [_, _]) =>
            Call("strpos", Array.ConvertAll(args, arg => arg.Type == SqlType.Citext ? arg.Cast(SqlType.Text) : arg)),
        ("textcat", [_, _]) => Call("||", AsText(args)),
        ("||", [{ Type.Kind: TypeKind.Text }, { Type.Kind: TypeKind.Json }]
            or [{ Type.Kind: TypeKind.Json }, { Type.Kind: TypeKind.Text }]) => Call(name, AsText(args)),
        ("time" or "timestamp" or "interval" or "numeric", [var value]) => value.Cast(Syntax.Parser.ParseType(name)),
        ("timestamp", [{ Type.Kind: TypeKind.Date }, { Type.Kind: TypeKind.Time }]) => Call("+", args),
        ("uuid_in", [var text]) => text.Cast(SqlType.Uuid),
        ("enum_first", [{ Type: { Labels: [var first, ..] } type }]) => Expr.Literal(Datum.Of(first), type),
        ("enum_last", [{ Type: { Labels: [.., var last] } type }]) => Expr.Literal(Datum.Of(last), type),
        ("enum_range", [{ Type: { Labels: { } labels } type }]) =>
            Expr.Literal(Datum.Of(labels.Select(Datum.Of).ToArray()), SqlType.ArrayOf(type)),
        _ => null,
    };

    /// <summary>Rewrites a pattern of LIKE that has another escape character, or none.</summary>
    private static Datum WithBackslashes(string pattern, string escape)
    {
        if (escape.Length > 1)
            throw new SqlException(SqlState.InvalidEscape, "the escape of LIKE must be empty or one character");
        var result = new StringBuilder();
        var isEscaped = false;
        foreach (var c in pattern)
        {
            var escapes = !isEscaped && escape.Contains(c);
            if (escapes || (c == '\\' && !isEscaped))
                result.Append('\\');
            if (!escapes)
                result.Append(c);
            isEscaped = escapes;
        }
        return Datum.Of(result.ToString());
    }
}
