namespace Millrace.TestRunner;

/// <summary>A test method. The explicit rows of a theory are one test, and its other rows another.</summary>
/// <param name="Name">The method's full name without <see cref="Prefix"/>.</param>
internal sealed record Test(string Name, bool IsExplicit = false)
{
    public const string Prefix = "Millrace.";

    private const string ExplicitMark = " explicit";

    /// <summary>The folder of its program in tests/.</summary>
    public string Suite => Name[..Name.IndexOf('.')];

    public string Class => Name[..Name.LastIndexOf('.')];

    /// <summary>The folder of its source file, which has the name of its namespace.</summary>
    public string Folder => $"tests/{Class[..Class.LastIndexOf('.')].Replace('.', '/')}/";

    public static Test Of(string fullClass, string method, bool isExplicit) =>
        new($"{fullClass[Prefix.Length..]}.{method}", isExplicit);

    public static Test Parse(string text) =>
        new(text.Split(' ')[0], text.EndsWith(ExplicitMark, StringComparison.Ordinal));

    public override string ToString() => IsExplicit ? Name + ExplicitMark : Name;
}
