using System.Text.RegularExpressions;
using Millrace.Base;

namespace Millrace.Connect.Transforms.Expressions;

/// <summary>The methods of expressions. On null each gives null, which counts as false.</summary>
internal static class Methods
{
    private static readonly Dictionary<(string Name, int Arguments), Func<object?, object?, object?>> Known = new()
    {
        [("get", 1)] = Members.Get,
        [("contains", 1)] = (owner, item) => Operators.Contains(owner, item),
        [("containsKey", 1)] = (owner, item) => Operators.Contains(owner, item),
        [("equals", 1)] = (owner, other) => Operators.AreEqual(owner, other),
        [("startsWith", 1)] = (owner, part) => Text(owner)?.StartsWith(Text(part) ?? "\0", StringComparison.Ordinal),
        [("endsWith", 1)] = (owner, part) => Text(owner)?.EndsWith(Text(part) ?? "\0", StringComparison.Ordinal),
        [("toLowerCase", 0)] = (owner, _) => Text(owner)?.ToLowerInvariant(),
        [("toUpperCase", 0)] = (owner, _) => Text(owner)?.ToUpperInvariant(),
        [("trim", 0)] = (owner, _) => Text(owner)?.Trim(),
        [("toString", 0)] = (owner, _) => owner is null ? null : Operators.Text(owner),
        [("length", 0)] = Size,
        [("size", 0)] = Size,
        [("isEmpty", 0)] = (owner, _) => !Operators.IsTrue(owner),
        [("name", 0)] = (owner, _) => Members.Get(owner, "name"),
        [("value", 0)] = (owner, _) => Members.Get(owner, "value"),
    };

    public static string Names => string.Join(", ", Known.Keys.Select(k => k.Name).Append("matches").Distinct());

    public static Func<object?, object?, object?>? Find(string name, int arguments) =>
        Known.GetValueOrDefault((name, arguments));

    /// <summary>Compiles a regular expression that matches in linear time: no look-around or backreferences.</summary>
    public static Regex Pattern(string expression, bool whole)
    {
        try
        {
            return LinearRegex.Compile(whole ? $@"\A(?:{expression})\z" : expression, RegexOptions.CultureInvariant);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new ExpressionException($"has a regular expression that cannot be used: {e.Message}");
        }
    }

    private static string? Text(object? value) => value switch
    {
        null => null,
        string text => text,
        _ => throw new ExpressionException($"'{Operators.Text(value)}' is not a string"),
    };

    private static object? Size(object? owner, object? _) => owner switch
    {
        null => null,
        string text => (decimal)text.Length,
        List<object?> list => (decimal)list.Count,
        Dictionary<string, object?> map => (decimal)map.Count,
        _ => throw new ExpressionException($"'{Operators.Text(owner)}' has no length"),
    };
}
