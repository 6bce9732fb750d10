using System.Globalization;
using System.Text;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Parses protoc's grammar into declarations. The stored text keeps the order of options, the grouping of ranges and
/// the spelling of type names, which the Protobuf library's descriptors lose. This pass also enforces the limits
/// before the library, which has none, parses the text.
/// </summary>
internal sealed class ProtoOutline(string text)
{
    private int _at;
    private int _depth;
    private int _options;
    private bool _hasVisibility;

    /// <summary>The declarations and ranges read so far, including those of the files before this.</summary>
    public int Count { get; set; }

    /// <exception cref="InvalidSchemaException">The text is malformed or exceeds a limit.</exception>
    public ProtoNode Read()
    {
        var file = new ProtoNode("file", "");
        while (Peek() != '\0' || _at < text.Length)
            Declare(file);
        return file;
    }

    private void Declare(ProtoNode parent)
    {
        if (Take(';'))
            return;
        Tally();
        var start = _at;
        var word = Keyword();
        if (word == "option")
        {
            parent.Options.Add(Option());
            Expect(';');
            return;
        }

        var visibility = _hasVisibility && parent.Kind != "enum" && word is "export" or "local" ? word : "";
        word = visibility.Length == 0 ? word : Word();
        if (visibility.Length > 0 && word is not ("message" or "enum"))
            throw Error($"expected 'message' or 'enum' after '{visibility}'");
        ProtoNode node = (parent.Kind, word) switch
        {
            ("file", "syntax" or "edition") => End(new(word, Expect('=').Quoted())),
            ("file", "package") => End(new(word, Name())),
            ("file", "import") => Import(),
            ("file", "service") or ("file" or "message" or "group", "message" or "enum" or "extend")
                or ("message" or "group", "oneof") => Block(new(word, Name()) { Label = visibility }),
            ("message" or "group" or "enum", "reserved") or ("message" or "group", "extensions") => Ranges(word),
            ("service", "rpc") => Method(),
            ("file" or "service", _) => throw Error($"unexpected label: {word}", start),
            ("enum", _) => End(new("constant", word) { Number = Expect('=').Number(), Options = Bracketed() }),
            _ => Field(word),
        };
        _hasVisibility |= node is { Kind: "edition", Name: not "\"2023\"" };
        parent.Children.Add(node with { Offset = start });
    }

    private ProtoNode Import()
    {
        var label = Peek() is '"' or '\'' ? "" : Word();
        return End(new("import", Quoted()) { Label = label is "public" or "weak" or "option" ? label : "" });
    }

    private ProtoNode Field(string word)
    {
        var label = word is "optional" or "required" or "repeated" ? word : "";
        var type = label.Length == 0 ? Joined(word) : Name();
        string[] types = type == "map" && Take('<') ? [Name(), Expect(',').Name()] : [type];
        var name = (types.Length == 2 ? Expect('>') : this).Word();
        var field = new ProtoNode(type == "group" ? type : "field", name)
        {
            Label = label,
            Types = types,
            Number = Expect('=').Number(),
            Options = Bracketed(),
        };
        return type == "group" ? Block(field with { Options = [] }) : End(field);
    }

    private ProtoNode Ranges(string kind)
    {
        var ranges = new ProtoNode(kind, "");
        do
        {
            Tally();
            var isIdentifier = char.IsAsciiLetter(Peek()) || Peek() == '_';
            if (isIdentifier || Peek() is '"' or '\'')
            {
                ranges.Children.Add(new("range", isIdentifier ? Word() : Quoted()) { Number = long.MaxValue });
                continue;
            }

            var first = Number();
            var last = Peek() is ',' or ';' or '[' ? "" : Word() != "to" ? throw Error("expected ',', ';' or 'to'")
                : Peek() == 'm' ? $" to {Word()}" : $" to {Number()}";
            ranges.Children.Add(new("range", $"{first}{last}") { Number = first });
        }
        while (Take(','));
        _ = Bracketed();
        return End(ranges);
    }

    private ProtoNode Method()
    {
        var (name, request) = (Word(), Argument());
        if (Word() != "returns")
            throw Error("expected 'returns'");
        var method = new ProtoNode("rpc", name) { Types = [request, Argument()] };
        return Peek() == '{' ? Block(method) : End(method);

        string Argument()
        {
            var type = Expect('(').Keyword();
            type = type == "stream" && Peek() != ')' ? $"stream {Name()}" : Joined(type);
            Expect(')');
            return type;
        }
    }

    private ProtoNode Block(ProtoNode node)
    {
        Expect('{').Descend();
        while (!Take('}'))
            Declare(node);
        _depth--;
        return node;
    }

    private ProtoNode End(ProtoNode node)
    {
        Expect(';');
        return node;
    }

    private List<ProtoOption> Bracketed() => Take('[') ? Parts(']', Option) : [];

    private ProtoOption Option()
    {
        var (name, start) = ("", _at);
        do
        {
            var isExtension = Take('(');
            name = Limited(name + (isExtension ? $"({Name()})" : Word()), start);
            if (isExtension)
                Expect(')');
        }
        while (name[^1] == '.' || Peek() == '.');
        Expect('=');
        return Value(name);
    }

    private ProtoOption Value(string name) =>
        Take('{') ? new(name, "{", Parts('}', Member))
        : Take('<') ? new(name, "{", Parts('>', Member))
        : Take('[') ? new(name, "[", Parts(']', () => Value("")))
        : new(name, Peek() is '"' or '\'' ? Quoted() : Signed());

    private ProtoOption Member()
    {
        var isExtension = Take('[');
        var name = isExtension ? Name() : Word();
        if (isExtension)
        {
            name = Take('/') ? $"[{name}/{Name()}]" : $"[{name}]";
            Expect(']');
        }

        Take(':');
        return Value(name);
    }

    private List<ProtoOption> Parts(char end, Func<ProtoOption> read)
    {
        Descend();
        var parts = new List<ProtoOption>();
        while (!Take(end))
        {
            if (++_options > SchemaLimits.MaxOptions)
                throw Error($"the options have more than {SchemaLimits.MaxOptions} values");
            parts.Add(read());
            _ = Take(',') || Take(';');
        }

        _depth--;
        return parts;
    }

    private void Descend()
    {
        if (++_depth > SchemaLimits.MaxDepth)
            throw Error($"declarations are nested deeper than {SchemaLimits.MaxDepth} levels");
    }

    private void Tally()
    {
        if (++Count > SchemaLimits.MaxDeclarations)
            throw Error($"the schema and its imports have more than {SchemaLimits.MaxDeclarations} declarations");
    }

    private long Number()
    {
        var word = Signed();
        var digits = word.TrimStart('-');
        try
        {
            var number = digits is ['0', 'x' or 'X', ..] ? Convert.ToUInt32(digits, 16)
                : digits is ['0', ..] ? Convert.ToUInt32(digits, 8) : uint.Parse(digits, CultureInfo.InvariantCulture);
            return word[0] == '-' ? -number : number;
        }
        catch (Exception malformed) when (malformed is FormatException or OverflowException or ArgumentException)
        {
            throw Error($"expected an integer but was {word}");
        }
    }

    private string Signed() => Take('-') ? $"-{Word()}" : Word();

    /// <summary>Reads a word, or only the keyword with which it begins if a type's full name may follow that.</summary>
    private string Keyword()
    {
        var word = Word();
        var first = word.Split('.')[0];
        if (first is not ("optional" or "required" or "repeated" or "extend" or "stream"))
            return word;
        _at -= word.Length - first.Length;
        return first;
    }

    /// <summary>Reads a dotted name, which may have white space and comments around its dots.</summary>
    private string Name() => Joined(Word());

    private string Joined(string name)
    {
        for (var start = _at; Peek() == '.' || (name[^1] == '.' && (char.IsAsciiLetter(Peek()) || Peek() == '_'));)
            name = Limited(name + Word(), start);
        return name;
    }

    private string Limited(string name, int start) => name.Length <= SchemaLimits.MaxNameLength ? name
        : throw Error($"a name is longer than {SchemaLimits.MaxNameLength} characters", start);

    private string Word()
    {
        Peek();
        var start = _at;
        while (_at < text.Length && (char.IsAsciiLetterOrDigit(text[_at]) || text[_at] is '_' or '-' or '+' or '.'))
            _at++;
        return _at == start ? throw Error("expected a word") : Limited(text[start.._at], start);
    }

    /// <summary>Reads adjacent strings as one, and returns it in double quotes with its escapes.</summary>
    private string Quoted()
    {
        var value = new StringBuilder("\"");
        do
        {
            var quote = Peek();
            if (quote is not ('"' or '\''))
                throw Error("expected a quoted string");
            for (_at++; Next() is var letter && letter != quote;)
                value.Append(letter is '\\' or '"' ? "\\" : "").Append(letter == '\\' ? Next() : letter);
        }
        while (Peek() is '"' or '\'');
        return value.Append('"').ToString();

        char Next() => _at < text.Length && text[_at] is not ('\n' or '\r') ? text[_at++]
            : throw Error("unterminated string");
    }

    private ProtoOutline Expect(char symbol) => Take(symbol) ? this : throw Error($"expected '{symbol}'");

    private bool Take(char symbol)
    {
        var isNext = Peek() == symbol;
        _at += isNext ? 1 : 0;
        return isNext;
    }

    /// <summary>Skips white space and comments, and returns the next character; zero at the end.</summary>
    private char Peek()
    {
        while (_at < text.Length)
        {
            var rest = text.AsSpan(_at);
            if (rest[0] is ' ' or (>= '\t' and <= '\r'))
                _at++;
            else if (rest is ['/', '/', ..])
                _at += rest.IndexOfAny('\n', '\r') is var end and >= 0 ? end : rest.Length;
            else if (rest is ['/', '*', ..])
                _at += rest[2..].IndexOf("*/") is var end and >= 0 ? end + 4 : throw Error("unterminated comment");
            else
                return rest[0];
        }

        return '\0';
    }

    private InvalidSchemaException Error(string problem, int? at = null)
    {
        var before = text.AsSpan(0, at ?? _at);
        var (line, column) = (before.Count('\n') + 1, before.Length - before.LastIndexOf('\n'));
        return new($"Could not parse Protobuf - Syntax error in :{line}:{column}: {problem}",
            InvalidSchemaException.After(before));
    }
}
