using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>Names as they are written in SQL text.</summary>
internal static class Identifiers
{
    /// <summary>Adds quotes only where they are needed.</summary>
    public static string Quote(string name) =>
        Functions.Call("quote_ident", Expr.Literal(Datum.Of(name), SqlType.Text)).Value.Text;

    /// <summary>Reads names with dots between them; null if the text is anything else.</summary>
    public static List<string>? Split(string text)
    {
        var lexer = new Lexer(text);
        var names = new List<string>();
        while (lexer.Next() is { Kind: TokenKind.Word or TokenKind.QuotedName } name)
        {
            names.Add(name.Text);
            var next = lexer.Next();
            if (next.Kind == TokenKind.End)
                return names;
            if (next.Text != ".")
                break;
        }
        return null;
    }
}
