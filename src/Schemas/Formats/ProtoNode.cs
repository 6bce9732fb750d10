namespace Millrace.Schemas.Formats;

/// <summary>A declaration of a .proto file, as it is written.</summary>
/// <param name="Kind">Its keyword; "field" or "constant" if it has none, and "file" for the root.</param>
/// <param name="Name">Its name, or the text of an import, a syntax, an edition or a range.</param>
internal sealed record ProtoNode(string Kind, string Name)
{
    /// <summary>A field's label, an import's modifier, or a type's visibility.</summary>
    public string Label { get; init; } = "";

    /// <summary>A field's type, a map's key and value, or a method's request and response.</summary>
    public string[] Types { get; init; } = [];

    public long Number { get; init; }

    /// <summary>Where the declaration begins in the file's text.</summary>
    public int Offset { get; init; }

    public List<ProtoOption> Options { get; init; } = [];

    public List<ProtoNode> Children { get; init; } = [];

    public IEnumerable<ProtoNode> All(string kind) => Children.Where(child => child.Kind == kind);

    public string Labelled(string rest) => Label.Length == 0 ? rest : $"{Label} {rest}";
}

/// <summary>An option, a member of its value, or with an empty name an item of a list.</summary>
/// <param name="Text">A scalar as it is printed, or "{" or "[" for a value with <paramref name="Parts"/>.</param>
internal sealed record ProtoOption(string Name, string Text, List<ProtoOption>? Parts = null);
