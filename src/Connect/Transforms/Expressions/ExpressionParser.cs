using System.Globalization;
using System.Text;

namespace Millrace.Connect.Transforms.Expressions;

/// <summary>
/// Parses the language of docs/reference/expressions.md by recursive descent, straight into code. Length, nesting
/// and the number of parts are limited, so that a hostile expression is refused and exhausts neither stack nor memory.
/// </summary>
internal sealed class ExpressionParser
{
    private const int MaxLength = 8192;
    private const int MaxParts = 1000;
    private const int MaxDepth = 50;

    private static readonly string[] Comparisons = ["===", "!==", "==~", "==", "!=", "=~", "<=", ">=", "<", ">"];

    private readonly string _text;
    private int _at;
    private int _parts;
    private int _depth;

    private ExpressionParser(string text) => _text = text;

    /// <exception cref="ExpressionException">The text is invalid; the message says what was expected where.</exception>
    public static Expression Parse(string text)
    {
        if (text.Length > MaxLength)
            throw new ExpressionException($"is longer than {MaxLength} characters");
        var parser = new ExpressionParser(text);
        var evaluation = parser.Conditional();
        parser.Blanks();
        return parser._at == text.Length ? new Expression(evaluation) : throw parser.Expected("an operator or the end");
    }

    private Evaluation Conditional()
    {
        if (++_depth > MaxDepth)
            throw new ExpressionException($"is nested more than {MaxDepth} levels deep");
        var condition = Or();
        if (Takes("?:"))
        {
            var other = Conditional();
            _depth--;
            return Part(r => condition(r) is var value && Operators.IsTrue(value) ? value : other(r));
        }
        if (Takes("?"))
        {
            var yes = Conditional();
            Needs(":");
            var no = Conditional();
            _depth--;
            return Part(r => Operators.IsTrue(condition(r)) ? yes(r) : no(r));
        }
        _depth--;
        return condition;
    }

    private Evaluation Or()
    {
        var left = And();
        while (Takes("||"))
        {
            var (a, b) = (left, And());
            left = Part(r => Operators.IsTrue(a(r)) || Operators.IsTrue(b(r)));
        }
        return left;
    }

    private Evaluation And()
    {
        var left = Comparison();
        while (Takes("&&"))
        {
            var (a, b) = (left, Comparison());
            left = Part(r => Operators.IsTrue(a(r)) && Operators.IsTrue(b(r)));
        }
        return left;
    }

    private Evaluation Comparison()
    {
        var left = Sum();
        while (true)
        {
            var a = left;
            if (Comparisons.FirstOrDefault(Takes) is { } sign)
            {
                left = sign is "=~" or "==~" ? Matching(a, whole: sign == "==~") : Compared(sign, a, Sum());
            }
            else if (TakesWord("in"))
            {
                var list = Sum();
                left = Part(r => Operators.Contains(list(r), a(r)));
            }
            else if (Takes("!in "))
            {
                var list = Sum();
                left = Part(r => !Operators.Contains(list(r), a(r)));
            }
            else
            {
                return left;
            }
        }
    }

    private Evaluation Compared(string sign, Evaluation a, Evaluation b) => sign switch
    {
        "==" or "===" => Part(r => Operators.AreEqual(a(r), b(r))),
        "!=" or "!==" => Part(r => !Operators.AreEqual(a(r), b(r))),
        "<" => Part(r => Operators.Compare(a(r), b(r)) < 0),
        "<=" => Part(r => Operators.Compare(a(r), b(r)) <= 0),
        ">" => Part(r => Operators.Compare(a(r), b(r)) > 0),
        _ => Part(r => Operators.Compare(a(r), b(r)) >= 0),
    };

    private Evaluation Matching(Evaluation text, bool whole)
    {
        Blanks();
        if (Peek() is not ('\'' or '"' or '/'))
            throw Expected("a regular expression between quotation marks");
        var pattern = Methods.Pattern(Quoted(), whole);
        return Part(r => text(r) is var value && value is Unchanged ? throw Unchanged.Refusal()
            : value is string known && pattern.IsMatch(known));
    }

    private Evaluation Sum()
    {
        var left = Product();
        while (true)
        {
            var a = left;
            if (Takes("+"))
                left = Binary(a, Product(), Operators.Add);
            else if (Takes("-"))
                left = Binary(a, Product(), (x, y) => Operators.Calculate('-', x, y));
            else
                return left;
        }
    }

    private Evaluation Product()
    {
        var left = Unary();
        while (true)
        {
            var a = left;
            if (Takes("*"))
                left = Binary(a, Unary(), (x, y) => Operators.Calculate('*', x, y));
            else if (Takes("/"))
                left = Binary(a, Unary(), (x, y) => Operators.Calculate('/', x, y));
            else if (Takes("%"))
                left = Binary(a, Unary(), (x, y) => Operators.Calculate('%', x, y));
            else
                return left;
        }
    }

    private Evaluation Binary(Evaluation a, Evaluation b, Func<object?, object?, object?> operation) =>
        Part(r => operation(a(r), b(r)));

    private Evaluation Unary()
    {
        var signs = new Stack<char>();
        for (Blanks(); Peek() is '!' or '-'; Blanks())
            signs.Push(_text[_at++]);
        var value = Postfix();
        foreach (var sign in signs)
        {
            var a = value;
            value = sign == '!' ? Part(r => !Operators.IsTrue(a(r))) : Part(r => Operators.Calculate('-', 0m, a(r)));
        }
        return value;
    }

    private Evaluation Postfix()
    {
        var value = Primary();
        while (true)
        {
            var owner = value;
            if (Takes("["))
            {
                var index = Conditional();
                Needs("]");
                value = Part(r => Members.Get(owner(r), index(r)));
            }
            else if (Takes("?.") || Takes("."))
            {
                var name = Peek() is '\'' or '"' ? Quoted() : Word();
                value = Takes("(") ? Call(owner, name) : Part(r => Members.Get(owner(r), name));
            }
            else
            {
                return value;
            }
        }
    }

    private Evaluation Call(Evaluation owner, string name)
    {
        if (name == "matches")
        {
            var matches = Matching(owner, whole: true);
            return Takes(")") ? matches : throw Expected("')' after one quoted regular expression");
        }
        var arguments = List(")");
        var method = Methods.Find(name, arguments.Count) ?? throw new ExpressionException(
            $"has no method {name} with {arguments.Count} arguments; available methods: {Methods.Names}");
        return Part(r => method(owner(r), arguments.Count > 0 ? arguments[0](r) : null));
    }

    private List<Evaluation> List(string end)
    {
        var items = new List<Evaluation>();
        if (Takes(end))
            return items;
        do
        {
            items.Add(Conditional());
        }
        while (Takes(","));
        Needs(end);
        return items;
    }

    private Evaluation Primary()
    {
        var next = Blanks();
        if (next is '\'' or '"')
        {
            var text = Quoted();
            return Part(_ => text);
        }
        if (char.IsAsciiDigit(next))
            return Number();
        if (Takes("("))
        {
            var inner = Conditional();
            Needs(")");
            return inner;
        }
        if (Takes("["))
        {
            var items = List("]");
            return Part(r => items.ConvertAll(item => item(r)));
        }
        var name = Word();
        return Part(Members.Variable(name) ?? throw new ExpressionException($"has no variable {name}; available: "
            + Members.Variables));
    }

    private Evaluation Number()
    {
        var start = _at;
        while (char.IsAsciiDigit(Peek())
            || (Peek() == '.' && _at + 1 < _text.Length && char.IsAsciiDigit(_text[_at + 1])))
            _at++;
        if (!decimal.TryParse(_text.AsSpan(start, _at - start), CultureInfo.InvariantCulture, out var number))
            throw new ExpressionException($"has a number that is too large or invalid at character {start + 1}");
        if (Peek() is 'L' or 'l')
            _at++;
        return Part(_ => number);
    }

    /// <summary>Parses a quoted string, with Java's escapes except in /.../.</summary>
    private string Quoted()
    {
        var mark = _text[_at++];
        var text = new StringBuilder();
        while (Peek() != mark)
        {
            if (_at == _text.Length)
                throw Expected($"the closing {mark}");
            var c = _text[_at++];
            if (c == '$' && mark == '"' && Peek() == '{')
                throw new ExpressionException("has a placeholder in a string; concatenate with + instead");
            if (c == '\\' && _at < _text.Length && (mark != '/' || Peek() == '/'))
                c = _text[_at++] switch { 'n' => '\n', 't' => '\t', 'r' => '\r', var other => other };
            text.Append(c);
        }
        _at++;
        return text.ToString();
    }

    private string Word()
    {
        Blanks();
        var start = _at;
        while (char.IsLetterOrDigit(Peek()) || Peek() is '_' or '$')
            _at++;
        return _at > start ? _text[start.._at] : throw Expected("a name or a value");
    }

    private Evaluation Part(Evaluation evaluation) =>
        ++_parts <= MaxParts ? evaluation : throw new ExpressionException($"has more than {MaxParts} parts");

    private bool Takes(string sign)
    {
        Blanks();
        if (string.CompareOrdinal(_text, _at, sign, 0, sign.Length) != 0)
            return false;
        if (sign == "?" && _at + 1 < _text.Length && _text[_at + 1] == '.')
            return false;
        _at += sign.Length;
        return true;
    }

    private bool TakesWord(string word)
    {
        var next = Blanks();
        var end = _at + word.Length;
        return next == word[0] && (end >= _text.Length || !char.IsLetterOrDigit(_text[end])) && Takes(word);
    }

    private void Needs(string sign)
    {
        if (!Takes(sign))
            throw Expected($"'{sign}'");
    }

    private char Peek() => _at < _text.Length ? _text[_at] : '\0';

    private char Blanks()
    {
        while (char.IsWhiteSpace(Peek()))
            _at++;
        return Peek();
    }

    private ExpressionException Expected(string what) => new(_at < _text.Length
        ? $"{what} is expected at character {_at + 1}, not '{_text[_at]}'" : $"{what} is expected at the end");
}
