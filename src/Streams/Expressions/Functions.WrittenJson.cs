using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// The functions that take text from a source's json. PostgreSQL returns an object or an array as it was written, and
/// here it has jsonb's form. Scalars are the same, so only the values show whether a result can differ.
/// </summary>
public static partial class Functions
{
    [ThreadStatic]
    private static bool _hasMadeJsonText;

    /// <summary>Whether this thread has made text of an object or array in json since <see cref="BeginRow"/>.</summary>
    internal static bool HasMadeJsonText => _hasMadeJsonText;

    /// <summary>They have the names of jsonb's overloads, so that plans and their stored layouts stay the same.
    /// </summary>
    private static ILookup<string, Overload> WrittenJsonFunctions => field ??= Indexed(
    [
        .. JsonTextFunctions(NotedText),
        .. JsonSetFunctions(SqlType.Json with { Variant = TypeVariant.JsonPart }, SqlType.Text, NotedText),
    ]);

    /// <summary>The same expression for a use in which the form of its JSON text does not matter.</summary>
    internal static Expr IgnoringJsonForm(Expr text) =>
        text is { Kind: ExprKind.Call, Name: "->>" or "#>>", Args: [{ Type.IsWrittenJson: true } json, var key] }
            ? Call(text.Name, json.As(TypeVariant.None), key) : text;

    /// <summary>Returns null for any other call.</summary>
    private static Expr? WrittenJsonCall(string name, Expr[] args) =>
        args is [{ Type.IsWrittenJson: true }, ..] ? Overloaded(WrittenJsonFunctions, name, args) : null;

    private static Datum NotedText(Datum json)
    {
        if (!json.IsNull && !Jsonb.IsScalar(json))
            _hasMadeJsonText = true;
        return Jsonb.AsText(json);
    }
}
