using System.Text;

namespace Millrace.Connect.MySql.Ddl;

/// <summary>Rewrites DDL so that it runs in a database of another name.</summary>
internal static class Unqualified
{
    /// <summary>Removes the database before names, and the clause with which MySQL logs CREATE TABLE ... SELECT.
    /// </summary>
    public static string Of(string sql, string database, StatementContext context)
    {
        var lexer = new Lexer(sql, context);
        var tokens = new List<(Token Token, int Start, int End)>();
        for (var token = lexer.Next(); token.Kind != TokenKind.End; token = lexer.Next())
            tokens.Add((token, lexer.TokenStart, lexer.TokenEnd));
        var end = tokens is [.., var start, var last] && start.Token.Is("start") && last.Token.Is("transaction")
            ? start.Start : sql.Length;
        var (text, copied) = (new StringBuilder(), 0);
        for (var i = 0; i + 2 < tokens.Count; i++)
        {
            var isQualifier = tokens[i].Token.IsName && context.Stored(tokens[i].Token.Text) == database
                && tokens[i + 1].Token.Is(".") && (i == 0 || !tokens[i - 1].Token.Is("."));
            if (!isQualifier)
                continue;

            // After a dot a reserved word needs no quotes.
            text.Append(sql, copied, tokens[i].Start - copied).Append(TableName.Quote(tokens[i + 2].Token.Text));
            copied = tokens[i + 2].End;
        }
        return text.Append(sql, copied, end - copied).ToString();
    }
}
