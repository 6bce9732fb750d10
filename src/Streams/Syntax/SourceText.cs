namespace Millrace.Streams.Syntax;

/// <summary>SQL text with its tokens, for code that rewrites the text itself.</summary>
internal sealed class SourceText
{
    private readonly string _text;
    private readonly List<Token> _tokens = [];

    public SourceText(string text)
    {
        _text = text;
        var lexer = new Lexer(text);
        do
            _tokens.Add(lexer.Next());
        while (_tokens[^1].Kind != TokenKind.End);
    }

    /// <summary>The number of tokens.</summary>
    public int End => _tokens.Count - 1;

    /// <summary>Outside the text, each token is the end.</summary>
    public Token this[int index] => _tokens[index < 0 || index > End ? End : index];

    /// <summary>Whether a token is one of some keywords or symbols.</summary>
    public bool Is(int index, params ReadOnlySpan<string> texts) =>
        this[index] is { Kind: TokenKind.Word or TokenKind.Symbol } token && texts.Contains(token.Text);

    public bool IsName(int index) => this[index].Kind is TokenKind.Word or TokenKind.QuotedName;

    /// <summary>Whether it has a keyword or a name.</summary>
    public bool Has(string word) => Enumerable.Range(0, End).Any(index => IsName(index) && this[index].Text == word);

    /// <summary>The next of some keywords or symbols outside brackets and CASE, or else the end.</summary>
    public int Find(int index, params ReadOnlySpan<string> texts)
    {
        for (var depth = 0; index < End && (depth > 0 || !Is(index, texts)); index++)
        {
            var isLabel = IsName(index) && Is(index - 1, ".", "as");
            if (!isLabel)
                depth += Is(index, "(", "[", "case") ? 1 : Is(index, ")", "]", "end") ? -1 : 0;
        }
        return Math.Min(index, End);
    }

    /// <summary>A token as it is written.</summary>
    public string Spelling(int index) => _text[this[index].At.Offset..this[index].EndOffset];

    /// <summary>A space if a token is apart from the one before it.</summary>
    public string Gap(int index) => this[index - 1].EndOffset == this[index].At.Offset ? "" : " ";
}
