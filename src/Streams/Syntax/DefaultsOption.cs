using Millrace.Base.Config;
using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>
/// The option compatibility of CREATE SOURCE, CREATE VIEW and IMPORT VIEW. The catalog stores a statement without it,
/// so that release 0.6.0 can read the statement, and a file matches it whether or not the file has the option.
/// </summary>
internal static class DefaultsOption
{
    public const string Name = Compatibility.Setting;

    /// <summary>Returns null if the option is not given.</summary>
    /// <exception cref="SqlException">Its value is wrong, or it is given twice.</exception>
    public static Compatibility? In(IEnumerable<Option> given)
    {
        var options = new Options(given.Where(it => it.Name.Text == Name), Name);
        return options.Text(Name) is not { } value ? null
            : Compatibility.Find(value)?.Column ?? throw options.Invalid(Name, $"must be {Compatibility.Choices}");
    }

    public static CreateView RemovedFrom(CreateView view) => view with
    {
        Options = [.. view.Options.Where(it => it.Name.Text != Name)],
        Text = RemovedFrom(view.Text),
    };

    /// <param name="sql">A valid CREATE SOURCE or CREATE VIEW.</param>
    public static string RemovedFrom(string sql)
    {
        var head = HeadOf(sql);
        var with = IndexOfWith(head);
        var name = with < 0 ? -1 : Enumerable.Range(with + 2, head.Count - with - 2)
            .FirstOrDefault(i => head[i].Text == Name && IsSymbol(head[i - 1], "(", ","), -1);
        if (name < 0)
            return sql;
        var after = head.FindIndex(name, token => IsSymbol(token, ",", ")"));
        var (start, end) = (head[name - 1].Text, head[after].Text) switch
        {
            ("(", ")") => (head[with].At.Offset, head[after + 1].At.Offset),
            (_, ",") => (head[name].At.Offset, head[after + 1].At.Offset),
            _ => (head[name - 1].At.Offset, head[after].At.Offset),
        };
        return sql.Remove(start, end - start).TrimEnd();
    }

    /// <param name="sql">A valid CREATE SOURCE or CREATE VIEW without the option.</param>
    public static string AddedTo(string sql, Compatibility defaults)
    {
        var option = $"{Name} = {SqlText.Quote(defaults.Column.Name)}";
        var head = HeadOf(sql);
        if (IndexOfWith(head) is >= 0 and var with)
            return sql.Insert(head[with + 1].EndOffset, $"{option}, ");
        var end = head[^1].At.Offset;
        var space = char.IsWhiteSpace(sql[end - 1]) ? "" : " ";
        return sql.Insert(end, $"{space}WITH ({option}) ").TrimEnd();
    }

    /// <summary>The tokens up to the AS before a view's query, or else up to the end. Either is the last.</summary>
    private static List<Token> HeadOf(string sql)
    {
        var lexer = new Lexer(sql);
        var head = new List<Token>();
        for (var depth = 0; ;)
        {
            var token = lexer.Next();
            head.Add(token);
            if (token.Kind == TokenKind.End || (depth == 0 && token is { Kind: TokenKind.Word, Text: "as" }))
                return head;
            if (IsSymbol(token, "(", ")"))
                depth += token.Text == "(" ? 1 : -1;
        }
    }

    private static int IndexOfWith(List<Token> head) => Enumerable.Range(0, head.Count - 1)
        .LastOrDefault(i => head[i] is { Kind: TokenKind.Word, Text: "with" } && IsSymbol(head[i + 1], "("), -1);

    private static bool IsSymbol(Token token, params string[] symbols) =>
        token.Kind == TokenKind.Symbol && symbols.Contains(token.Text);
}
