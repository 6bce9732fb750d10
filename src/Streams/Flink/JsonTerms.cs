using Millrace.Streams.Expressions;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>Reads the scalars in a jsonb column. Flink has no such type, so the column is the document's text.
/// </summary>
internal static class JsonTerms
{
    /// <summary>Translates a chain of constant keys that ends in ->> or #>>; null for any other expression.</summary>
    public static string? Member(Expr expr, Func<Expr, FlinkTerm> translate)
    {
        if (expr.Name is not ("->>" or "#>>"))
            return null;
        var path = "";
        for (; expr is { Kind: ExprKind.Call, Name: "->" or "->>" or "#>" or "#>>" }; expr = expr.Args[0])
        {
            if (expr.Args[1] is not { Kind: ExprKind.Literal, Value: { IsNull: false } key, Type.Kind: var kind })
                throw Refused("a key of jsonb that is not a constant");
            path = (kind == TypeKind.Array ? string.Concat(key.Items.Select(Step))
                : kind == TypeKind.Text ? Key(key.Text) : $"[{key.Long}]") + path;
        }
        var document = translate(expr).Text;
        var whole = Quoted($"lax ${path}");
        return OrElse(Scalar(document, path),
            Failure("an object or array is read as text", $"JSON_QUERY({document}, {whole})", "STRING"));

        static string Step(Datum key) => key.IsNull || int.TryParse(key.Text, out _)
            ? throw Refused("a number or NULL in the path of #>>", "Use -> and ->>.") : Key(key.Text);
    }

    /// <summary>The text of the scalar at a path; NULL if there is none.</summary>
    public static string Scalar(string document, string path) =>
        $"JSON_VALUE({document}, {Quoted($"lax ${path}")} RETURNING STRING)";

    /// <summary>The part of a path that selects an object's member.</summary>
    public static string Key(string name) =>
        name.Length > 0 && name.All(c => char.IsLetterOrDigit(c) || c is '_' or '-' or ' ' or '.') ? $"['{name}']"
        : throw Refused("a JSON key with other characters than letters, digits, spaces and _-.");
}
