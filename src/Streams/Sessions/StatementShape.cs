using System.Text;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// A statement's text with parameters in place of the constants that it compares with, so that clients which write
/// their values into the text use one plan too.
/// </summary>
internal readonly record struct StatementShape(string Text, IReadOnlyList<SqlParameter> Parameters)
{
    public static StatementShape Of(Statement statement, IReadOnlyList<SqlParameter> given)
    {
        var text = statement.Text;
        if (statement.ParameterCount > 0)
            return new StatementShape(text, given);
        var shape = new StringBuilder(text.Length);
        var parameters = new List<SqlParameter>();
        var lexer = new Lexer(text);
        var copied = 0;
        var isInList = false;
        for (Token before = default, token = lexer.Next(); token.Kind != TokenKind.End;)
        {
            var after = lexer.Next();
            isInList = token is { Kind: TokenKind.Symbol, Text: "(" } ? before is { Kind: TokenKind.Word, Text: "in" }
                : isInList && token is { Kind: TokenKind.Number or TokenKind.String } or { Text: "," };
            var isCompared = before is { Kind: TokenKind.Symbol, Text: "=" or "<" or "<=" or ">" or ">=" or "<>" };
            var isWholeOperand = after is not { Kind: TokenKind.Symbol, Text: not (")" or ",") };
            if ((isCompared || isInList) && isWholeOperand && ConstantOf(token) is { } constant)
            {
                parameters.Add(constant);
                shape.Append(text, copied, token.At.Offset - copied).Append('$').Append(parameters.Count).Append(' ');
                copied = token.EndOffset;
            }
            before = token;
            token = after;
        }
        return new StatementShape(shape.Append(text, copied, text.Length - copied).ToString(), parameters);
    }

    private static SqlParameter? ConstantOf(Token token) => token.Kind switch
    {
        TokenKind.String => new SqlParameter(SqlType.Unknown, Datum.Of(token.Text)),
        TokenKind.Number when long.TryParse(token.Text, out var number) =>
            new SqlParameter(number == (int)number ? SqlType.Integer : SqlType.BigInt, Datum.Of(number)),
        _ => null,
    };
}
