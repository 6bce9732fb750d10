namespace Millrace.Connect.Runtime.Cluster;

/// <summary>Names the unit of a stored source. No stored connector has a tab in its name.</summary>
internal static class SourceUnit
{
    private const string Prefix = "source\t";

    public static string Of(string connector) => Prefix + connector;

    /// <summary>Returns the source's name; null for any other unit.</summary>
    public static string? NameOf(string unit) =>
        unit.StartsWith(Prefix, StringComparison.Ordinal) ? unit[Prefix.Length..] : null;
}
