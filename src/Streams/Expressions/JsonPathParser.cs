using System.Text;
using System.Text.RegularExpressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using static Millrace.Streams.Expressions.JsonPaths;

namespace Millrace.Streams.Expressions;

/// <summary>Compiles an expression of the SQL/JSON path language from the steps of <see cref="JsonPaths"/>.</summary>
internal sealed partial class JsonPathParser
{
    /// <summary>Each step adds a level to the stack when the path runs.</summary>
    private const int MaxTokens = 500;

    private readonly string[] _tokens;
    private int _at;
    private int _depth;
    private int _filters;
    private int _subscripts;

    private JsonPathParser(string text) => _tokens = [.. Token().Matches(text).Select(match => match.Value), ""];

    private string Current => _tokens[_at];

    /// <exception cref="SqlException">The text is no path.</exception>
    public static JsonPath Parse(string text)
    {
        var parser = new JsonPathParser(text);
        if (parser._tokens.Length > MaxTokens)
            throw new SqlException(SqlState.TooComplex, $"the JSON path has more than {MaxTokens} tokens");
        var isLax = parser.Accept("lax") || !parser.Accept("strict");
        var items = parser.ParseOr().Items;
        parser.Expect("");
        return new JsonPath(items, isLax);
    }

    private static Node Constant(Datum json) => new(_ => [json]);

    /// <summary>Counts each step's values against the row's limit, since steps such as ** multiply them.</summary>
    private static Datum Counted(Datum item)
    {
        Functions.Limited(item.Bytes.Length);
        return item;
    }

    private static string Unquoted(string text) => JsonValues.Read(Encoding.UTF8.GetBytes(text), SqlType.Text).Text;

    private bool Accept(string token)
    {
        var isThere = Current.Equals(token, StringComparison.OrdinalIgnoreCase);
        _at += isThere && token.Length > 0 ? 1 : 0;
        return isThere;
    }

    private void Expect(string token)
    {
        if (!Accept(token))
            throw Unexpected();
    }

    private SqlException Unexpected() => new(SqlState.SyntaxError,
        $"syntax error in the JSON path at {(Current.Length == 0 ? "its end" : $"\"{Current}\"")}");

    private PathTest TestOf(Node node) => node.Test ?? throw Unexpected();

    private Node ParseOr()
    {
        if (++_depth > Limits.Depth)
            throw Limits.TooDeep(default);
        var node = ParseJoined("||", () => ParseJoined("&&", ParsePredicate));
        _depth--;
        return node;
    }

    private Node ParseJoined(string by, Func<Node> parse)
    {
        var node = parse();
        while (Accept(by))
        {
            var left = TestOf(node);
            var right = TestOf(parse());
            node = Node.Of(by == "||" ? at => left(at) is var first && first == true ? true : first | right(at)
                : at => left(at) is var first && first == false ? false : first & right(at));
        }
        return node;
    }

    private Node ParsePredicate()
    {
        if (Accept("!"))
        {
            var test = TestOf(ParsePrimary());
            return Node.Of(at => !test(at));
        }
        var left = ParseSum();
        if (Current is "==" or "!=" or "<>" or "<" or "<=" or ">" or ">=" && _tokens[_at++] is var name)
            return Node.Of(Comparison(name, left.Items, ParseSum().Items));
        if (Accept("starts"))
        {
            Expect("with");
            return Node.Of(StartsWith(left.Items, ParsePrimary().Items));
        }
        return Accept("like_regex")
            ? Node.Of(LikeRegex(left.Items, ParseString(), Accept("flag") ? ParseString() : "")) : left;
    }

    private Node ParseSum() => ParseArithmetic(["+", "-"], () => ParseArithmetic(["*", "/", "%"], ParseUnary));

    private Node ParseArithmetic(string[] operators, Func<Node> parse)
    {
        var node = parse();
        while (operators.Contains(Current))
            node = new(Arithmetic(_tokens[_at++], node.Items, parse().Items));
        return node;
    }

    private Node ParseUnary()
    {
        if (Current is "+" or "-")
            return new(Signed(_tokens[_at++] == "-", ParseUnary().Items));
        var node = ParsePrimary();
        var isTolerant = false;
        while (ParseStep(ref isTolerant) is { } step)
        {
            var before = node.Items;
            node = new(at => before(at).SelectMany(item => step(at, item)).Select(Counted));
        }
        return node;
    }

    private Node ParsePrimary()
    {
        if (Accept("("))
        {
            var inner = ParseClosed(")");
            if (!Accept("is"))
                return inner;
            Expect("unknown");
            var test = TestOf(inner);
            return Node.Of(at => test(at) is null);
        }
        if (Accept("exists"))
        {
            Expect("(");
            return Node.Of(Exists(ParseClosed(")").Items));
        }
        var token = Current;
        var node = token switch
        {
            "$" => new(at => [at.Root]),
            "@" when _filters > 0 => new(at => [at.Current]),
            "last" when _subscripts > 0 => new(at => [Datum.Of($"{at.Last}")]),
            "true" or "false" or "null" => Constant(Datum.Of(token)),
            ['"', _, ..] => Constant(JsonValues.Normalize(Encoding.UTF8.GetBytes(token))),
            ['$', ..] => new(Variable(token[1] == '"' ? Unquoted(token[1..]) : token[1..])),
            _ when Numeric.TryParse(token, out var number) => Constant(Datum.Of($"{number}")),
            _ => throw Unexpected(),
        };
        _at++;
        return node;
    }

    private Node ParseClosed(string by)
    {
        var node = ParseOr();
        Expect(by);
        return node;
    }

    /// <summary>Returns null if no accessor, method or filter follows.</summary>
    /// <param name="isTolerant">Whether ** precedes, after which a value of another shape is no error.</param>
    private PathStep? ParseStep(ref bool isTolerant)
    {
        if (Accept("?"))
        {
            Expect("(");
            _filters++;
            var test = TestOf(ParseClosed(")"));
            _filters--;
            return Unwrapping((at, item) => test(at with { Current = item }) == true ? [item] : []);
        }
        if (Accept("["))
            return ParseSubscripts(isTolerant);
        if (!Accept("."))
            return null;
        if (Accept("**"))
        {
            isTolerant = true;
            return ParseLevels();
        }
        if (Accept("*"))
            return Members(null, isTolerant);
        var isName = Current is [var first, ..] && (char.IsLetter(first) || first == '_');
        var name = isName ? _tokens[_at++] : ParseString();
        if (!isName || !Accept("("))
            return Members(name, isTolerant);
        var method = Method(name.ToLowerInvariant());
        Expect(")");
        return method;
    }

    private PathStep ParseSubscripts(bool isTolerant)
    {
        var ranges = new List<(PathItems From, PathItems To)>();
        _subscripts++;
        while (ranges.Count == 0 ? !Accept("*") : Accept(","))
        {
            var from = ParseOr().Items;
            ranges.Add((from, Accept("to") ? ParseOr().Items : from));
        }
        _subscripts--;
        Expect("]");
        return Elements(ranges, isTolerant);
    }

    private PathStep ParseLevels()
    {
        if (!Accept("{"))
            return (_, item) => Descendants(item, 0, int.MaxValue, 0);
        var from = Level();
        var to = Accept("to") ? Level() : from;
        Expect("}");
        return (_, item) => Descendants(item, from, to, 0);

        int Level() => Accept("last") ? int.MaxValue
            : int.TryParse(Current, out var level) && Accept(Current) ? level : throw Unexpected();
    }

    private string ParseString() => Current is ['"', _, ..] ? Unquoted(_tokens[_at++]) : throw Unexpected();

    [GeneratedRegex("""
        \$?"([^"\\]|\\.)*"|([0-9]+(\.[0-9]+)?|\.[0-9]+)([eE][-+]?[0-9]+)?|\$?\w+|\*\*|[=!<>]=|<>|&&|\|\||\S
        """)]
    private static partial Regex Token();

    /// <param name="Test">Null unless the node is a predicate.</param>
    private sealed record Node(PathItems Items, PathTest? Test = null)
    {
        public static Node Of(PathTest test) =>
            new(at => [test(at) is { } result ? Datum.Of(result ? "true" : "false") : Jsonb.Null], test);
    }
}
